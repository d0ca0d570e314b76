# The boot that reboot.sh has asked for has ended well.
rm -f /nix/var/deploy-ssh-reboot
