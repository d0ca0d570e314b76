# Reads the host, with what has happened to its units since an activation or a reboot that has not ended well.
# uses: systems.sh observe.sh units.sh notes.sh
# input: toplevel - the wanted system

[ -r "$baseline_note" ] || ! unseen_boot || baseline_note=$reboot_note
unit_changes
observe "$toplevel"
