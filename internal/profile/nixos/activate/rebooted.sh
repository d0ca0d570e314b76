# The boot that reboot.sh has asked for has ended well.
#
# optional: hold_id - set if the deploy has locked the host; see deploy/hold.sh
${hold_id:+hold} || exit
rm -f /nix/var/deploy-ssh-reboot
