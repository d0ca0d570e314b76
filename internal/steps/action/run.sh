# Runs the command in "$@" as $user, with the $size bytes on descriptor 3 as its standard input. It prints
# what the command prints, in one order. $line is empty if the command undoes $step. $needs are the store paths
# that it names. $copied is 1 if the store is known to vouch for the system.
one_at_a_time || exit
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

# The shell gives a background job an empty input, which the first redirection replaces.
# shellcheck disable=SC2317,SC2329 # attended calls it
given() {
    exec <&4 4<&- 9<&- 2>&1
    become "$@"
}
attended given "$limit" "$user" "$programs" "$@" 2>/dev/null
status=$?
# What a failed command has left behind would act against its undo.
# shellcheck disable=SC2154 # attended.sh sets it
[ "$status" -eq 0 ] || kill -s KILL -- "-$attended" 2>/dev/null
[ "$status" -ne 0 ] || [ -n "$line" ] || note ''
exit "$status"
