# Ends a trial boot, however far it has got. With $own, it is that of this deploy, so the loader's files must be there.
${hold_id:+hold} || exit
stop_trial_timer || exit
restore_panic
if [ "$own" = 1 ] && read_trial_note && [ ! -e "$trial_folder/grub.cfg" ] && [ ! -d "$trial_folder/loader" ]; then
    echo "$trial_folder is not mounted" >&2
    exit 1
fi
remove_trial
