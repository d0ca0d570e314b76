# Prints what the host knows about the failed trial boot of the deploy $id, which was the boot before this one. A boot that
# never wrote to the disk has no journal, and then the one before it must not be quoted in its place.
journal() { timeout 20 journalctl -b -1 -q -o cat "$@" 2>/dev/null; }
find /sys/fs/pstore /var/lib/systemd/pstore -type f -newer /nix/var/deploy-ssh-reboot -exec grep -ah -o 'Kernel panic - .*' {} + 2>/dev/null |
    sed -n '1s/^/panic /p'
journal _TRANSPORT=kernel | grep -qF "deploy-ssh.trial=$id" || exit 0
echo journal yes
[ -z "$(journal _PID=1 UNIT=emergency.target UNIT=emergency.service)" ] || echo emergency yes
[ -z "$(journal _PID=1 UNIT=deploy-ssh-trial.service)" ] || echo timer yes
# Only root's messages: the kernel complains about the firmware in every boot, and users must not write our result.
# Until journald runs, systemd logs through the kernel, where only root can write.
journal -p err _TRANSPORT=kernel SYSLOG_IDENTIFIER=systemd + _UID=0 | grep -v deploy-ssh-trial | awk '!seen[$0]++ && n++ < 5 { print "error", substr($0, 1, 300) }'
