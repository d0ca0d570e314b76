# Unpacks a script and runs it. It prints a line break before the script begins, and nothing at all if the script doesn't.
#
# input: _packed - the script, compressed with gzip as a format for printf
# shellcheck disable=SC2059 # it is a format
{ _unpacked=$(printf "$_packed" | gzip -dc); } 2>/dev/null || exit
[ -n "$_unpacked" ] && echo || exit
unset _packed
eval "unset _unpacked; $_unpacked"
