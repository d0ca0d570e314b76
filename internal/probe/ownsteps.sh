# Reads unfinished steps on any host, for any user.
# uses: steps.sh util/standin/state.sh

# open_steps: prints the open steps of the user who runs it.
open_steps() (
    find_state
    steps_below "$root"
)
