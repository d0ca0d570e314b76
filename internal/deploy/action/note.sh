# Notes a step that runs elsewhere, or forgets it.
# uses: notes.sh
# input: line - what the host notes about the step; see notes.sh

begin_step "$line"
