# Ends a trial boot, however far it has got.
#
# uses: loader.sh timer.sh
# input: own - 1 for the trial of this deploy, whose files in the loader's folder must be there
# optional: hold_id - set if the deploy has locked the host; see deploy/hold.sh
${hold_id:+hold} || exit
stop_trial_timer || exit
restore_panic
if [ "$own" = 1 ] && read_trial_note && [ ! -e "$trial_folder/grub.cfg" ] && [ ! -d "$trial_folder/loader" ]; then
    echo "$trial_folder is not mounted" >&2
    exit 1
fi
remove_trial
