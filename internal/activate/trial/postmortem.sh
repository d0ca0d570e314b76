# Prints what the host knows about the failed trial boot of the deploy $id, which was one of the two boots before this one. A
# boot that never wrote to the disk has no journal, and then another one must not be quoted in its place.
#
# uses: loader.sh probe/notes.sh util/redact/declared.sh
# input: id
journal() { timeout 20 journalctl -b "$boot" -q -o cat "$@" 2>/dev/null; }
cat "$trial_log" 2>/dev/null
find /sys/fs/pstore /var/lib/systemd/pstore -type f -newer "$reboot_note" -exec grep -ah -o 'Kernel panic - .*' {} + 2>/dev/null |
    sed -n '1s/^/panic /p'
# A loader that starts our entry clears next_entry, or counts the try in the file's name.
if read_trial_note && [ -e "$trial_files/armed" ]; then
    ! grep -qsx next_entry=deploy-ssh-trial "$trial_folder/grubenv" || echo ignored-by grub
    [ ! -e "$trial_folder/loader/entries/deploy-ssh-trial+1.conf" ] || echo ignored-by systemd-boot
fi
for boot in -1 -2 ''; do
    [ -n "$boot" ] || exit 0
    ! journal _TRANSPORT=kernel | grep -qF "deploy-ssh.trial=$id" || break
done
echo journal yes
[ -z "$(journal _PID=1 UNIT=emergency.target UNIT=emergency.service)" ] || echo emergency yes
[ -z "$(journal _PID=1 UNIT=deploy-ssh-trial.service)" ] || echo timer yes
# Only root's messages: the kernel complains about the firmware in every boot, and users must not write our result.
# Until journald runs, systemd logs through the kernel, where only root can write.
journal -p err _TRANSPORT=kernel SYSLOG_IDENTIFIER=systemd + _UID=0 | grep -v deploy-ssh-trial | mask_secrets 0 | awk '!seen[$0]++ && n++ < 5 { print "error", substr($0, 1, 300) }'
