# Claims the copies of data before a reboot. No run precedes that of a trial.
#
# uses: switching/copies.sh
# input: copies - the modules that have made them

# shellcheck disable=SC2086 # a list of names
claim_copies $copies >&2
