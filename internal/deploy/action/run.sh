# Runs a step's command, and prints what that prints, in one order.
# uses: notes.sh remote/command/turn.sh remote/command/become.sh remote/command/verified.sh util/standin/state.sh util/standin/timeout.sh
# uses: remote/command/locale.sh util/redact/declared.sh acting.sh outage.sh
# input: arguments - the command, as quoted words
# input: limit user programs - see become
# input: size - the length of the command's standard input, which is on descriptor 3
# input: line - what the host notes about the step; see notes.sh. It is empty for an undo
# input: needs - the store paths that the command names
# input: copied - 1 if the store is known to vouch for the system
# hook: attended - see remote/attended.sh
# optional: attended - the process that attended has started

# refuse_second_run: a session that was given up may still arrive, before or after the one that has replaced it.
refuse_second_run() {
    local noted
    [ -n "$line" ] && [ -f "$state/steps" ] || return 0
    while IFS= read -r noted; do
        [ "$noted" = "$line" ] || continue
        echo 'an earlier connection has begun it' >&2
        exit 76
    done <"$state/steps"
}

refuse_second_run # first, because asking for the turn stops a command that waits for its deployer
one_at_a_time || exit
refuse_second_run
# shellcheck disable=SC2086 # a list of store paths
debris=$(set -f && unverified $needs) || exit
if [ -n "$debris" ]; then
    echo "the host's store doesn't vouch for the files in $debris, which an interrupted download may have left" >&2
    exit 1
fi
[ "$copied" = 1 ] || hide_unverified_system || exit
[ -z "$line" ] || note "$line" || exit

# No file keeps the input, which can be confidential.
input=$(mktemp "$runtime/deploy-ssh/input.XXXXXX") && exec 5>"$input" || exit
exec 4<"$input" 7<"$input" && rm "$input" || exit
if [ "$size" -gt 0 ]; then
    timeout "$limit" head -c "$size" <&3 >&5
    if [ "$(($(wc -c <&7)))" -ne "$size" ]; then
        echo "only a part of the standard input has arrived" >&2
        exit 1
    fi
fi
exec 5>&- 7<&-

# A lost connection must not end the command half-way, by our signal or for lack of a reader.
# shellcheck disable=SC2034 # attended reads it
linger=await_deployer
true >"$acting" && record_command "$line"
hold_output

masking=''
if has_secrets; then
    mkfifo -m 600 "$input" || exit
    { mask_lines || cat >/dev/null; } <"$input" 3<&- 4<&- 6<&- 9<&- &
    masking=$!
    exec >"$input" && rm "$input" || exit
fi

# The shell gives a background job an empty input, which the first redirection replaces.
# shellcheck disable=SC2317,SC2329 # attended calls it
given() {
    use_login_locale
    exec <&4 4<&- 6<&- 9<&- 2>&1
    become "$@"
}
eval "set -- $arguments"
attended given "$limit" "$user" "$programs" "$@" 2>/dev/null
status=$?
# What a failed command has left behind would act against its undo.
# shellcheck disable=SC2154 # attended.sh sets it
[ "$status" -eq 0 ] || kill -s KILL -- "-$attended" 2>/dev/null
record_command "exit $status"
[ "$status" -ne 0 ] || [ -n "$line" ] || note ''
# The rest of the output may wait for a dead connection, which must not hold up the next step.
exec 6<&- 9>&-
# A daemon may keep the pipe open.
[ -z "$masking" ] || { end_lines; exec >&- && wait "$masking"; }
exit "$status"
