# Adds the entries of both fallbacks to a staged trial boot.
#
# uses: entries.sh loader.sh
# optional: hold_id - set if the deploy has locked the host; see deploy/hold.sh
${hold_id:+hold} || exit
read_trial_note || { echo 'the files of the trial boot are gone' >&2; exit 1; }
write_fallbacks
