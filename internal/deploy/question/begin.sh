# NAME=VALUE... -- COMMAND ARG...: runs the command with these variables and writes its exit status to the
# fourth stream. That tells the command's own status from that of what starts it. The command doesn't
# have that stream.
while [ "$1" != -- ]; do
    export "${1?}"
    shift
done
shift
"$@" 4>&-
echo "$?" >&4
