# Prints which process of this host holds a lock of the store that another process waits for. In
# /proc/locks the waiting ones (->) stand below the holder.
# shellcheck disable=SC2002 # the read of bash would have the kernel list all locks again for each line
cat /proc/locks | while read -r _ kind rest; do
    if [ "$kind" != '->' ]; then
        # shellcheck disable=SC2086 # the words of the line
        set -- $rest
        holder=$3
        continue
    fi
    [ -n "$(find /proc/"$holder"/fd -lname '/nix/store/*.lock' 2>/dev/null | head -n 1)" ] || continue
    printf '%s (process %s)\n' "$(cat /proc/"$holder"/comm)" "$holder"
    break
done
