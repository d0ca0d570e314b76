# The boot that reboot.sh has asked for has ended well.
${hold_id:+hold} || exit
rm -f /nix/var/deploy-ssh-reboot
