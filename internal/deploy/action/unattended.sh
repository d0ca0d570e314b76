# Stands in front of an undo that the guard runs, where no deployer waits for it.
# global: attended - set for run.sh

# attended COMMAND...: takes the place of the function in remote/attended.sh.
# shellcheck disable=SC2317,SC2329 # run.sh calls it
attended() {
    "$@" 3<&- &
    attended=$!
    wait "$attended"
}
