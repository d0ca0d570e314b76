# The deploy has read the host after the reboot of reboot.sh.
rm -f /nix/var/deploy-ssh-reboot
