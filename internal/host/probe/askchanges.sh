# Reads the host, with what has happened to its units since an activation or a reboot that has not ended well.
# uses: systems.sh observe.sh units.sh
# input: toplevel - the wanted system

[ -r "$units_note" ] || ! unseen_boot || units_note=/nix/var/deploy-ssh-reboot
unit_changes
observe "$toplevel"
