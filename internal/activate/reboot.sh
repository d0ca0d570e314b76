# Reboots the host into $toplevel. A note on disk, in the form of that of baseline, shows the next deploy that nobody has
# judged this boot; see unseen_boot. A full disk must not keep the host from its reboot.
#
# uses: history.sh inhibitors.sh
# uses: activate/trial/loader.sh probe/notes.sh
# input: toplevel old - the system to boot, and the one that runs
# input: failed - the rest of the note; see BootBaseline
# input: trial - 1 to arm a staged trial boot. That happens here, so that a deployer that dies leaves no trial for a later reboot
# optional: hold_id - set if the deploy has locked the host; see deploy/hold.sh
${hold_id:+hold_through_reboot} || exit
printf '%s %s\n%s\n' "$old" "$toplevel" "$failed" >"$reboot_note"
if [ "$trial" = 1 ]; then
    arm_trial || exit
    record_change trial
fi
refusal=$(systemctl reboot 2>&1) && exit
status=$?
{ name_inhibitors; printf '%s\n' "$refusal"; } >&2
exit $status
