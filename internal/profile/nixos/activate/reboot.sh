# Reboots the host into $toplevel. A note on disk, in the form of that of baseline, shows the next deploy that nobody has
# judged this boot; see unseen_boot. A full disk must not keep the host from its reboot.
${hold_id:+hold_through_reboot} || exit
printf '%s %s\n%s\n' "$old" "$toplevel" "$failed" >/nix/var/deploy-ssh-reboot
${trial:+arm_trial} || exit
${trial:+record_change trial}
systemctl reboot
