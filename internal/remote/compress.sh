# Unpacks a script and runs it. It prints a line break before the script begins, and nothing at all if the script doesn't.
#
# input: _packed - the script, compressed with gzip and in base64
{ _unpacked=$(printf '%s\n' "$_packed" | base64 -d | gzip -dc); } 2>/dev/null || exit
[ -n "$_unpacked" ] && echo || exit
unset _packed
eval "unset _unpacked; $_unpacked"
