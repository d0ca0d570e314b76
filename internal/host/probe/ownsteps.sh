# open_steps: prints the open steps of the user who runs it.
open_steps() (
    find_state
    steps_below "$root"
)
