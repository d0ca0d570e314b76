# Prints what has become of a step whose connection was lost: "running", "not begun", "unknown" or "exit STATUS". It waits a few
# seconds for the step's end, and tells its command that the deployer is back.
# uses: acting.sh notes.sh remote/command/turn.sh
# input: line - what the host notes about the step; see notes.sh

# is_running: appending leaves the record as it is.
is_running() { [ -f "$acting" ] && exec 9>>"$acting" && ! orphaned=5 lock_turn; }

# print_exit: fails unless the command has ended by itself.
print_exit() { is_our_command && ! grep -qx stopped "$acting" && grep -x 'exit [0-9]*' "$acting"; }

# is_unnoted: the host notes a step before it acts, and keeps that note over a reboot.
is_unnoted() {
    [ -e "$state/steps" ] || return 0
    grep -qxF -- "$line" "$state/steps"
    [ $? = 1 ]
}

! is_our_command || record_command awaited
if is_running; then
    echo running
elif is_unnoted; then
    echo not begun
else
    print_exit || echo unknown
fi
