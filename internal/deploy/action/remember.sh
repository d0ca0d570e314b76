# Notes which units have failed, if a step is unfinished.
# uses: notes.sh remote/command/turn.sh

one_at_a_time && { [ ! -f "$state/steps" ] || note_failed; }
