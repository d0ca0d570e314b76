# The lock of turn.sh is also the record of the command that has it. Whoever asks for that lock empties the file, which tells
# a command without a deployer to make way. Its lines are:
#   RUN PART SYSTEM NAME   first; the step, as in notes.sh
#   awaited                each time that its deployer has asked for it over a new connection
#   stopped                the host has stopped the command, so its status says nothing about the step
#   exit STATUS            last
# uses: util/standin/state.sh
# input: line - what the host notes about the step; see notes.sh
# global: acting

find_state
acting=$runtime/deploy-ssh/acting

# is_our_command: whether the record is about this step.
is_our_command() {
    local first
    [ -f "$acting" ] && IFS= read -r first <"$acting" && [ "$first" = "$line" ]
}

# record_command LINE: a full disk must not fail the step.
record_command() { printf '%s\n' "$1" 2>/dev/null >>"$acting" || :; }
