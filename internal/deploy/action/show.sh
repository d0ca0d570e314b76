# Prints files that steps would replace, for a plan.
# input: files - calls of show
# input: most - how many bytes of each

# show FILE: prints the file as a line of base64, with an x at its end if it was read. A user who owns nothing reads it:
# what others on the host may not see has perhaps a password in it, and no link leads to somebody's secrets. Services run as
# nobody, but systemd gives no user the id 65535 (its UIDS-GIDS.md).
# It prints "missing" if that user can see that there is no such file. A folder that is not there yet may become a private one.
as_anybody() { setpriv --reuid 65535 --regid 65535 --clear-groups -- "$@"; }
show() {
    if [ ! -e "$1" ] && [ ! -L "$1" ] && as_anybody test -d "${1%/*}/." 2>/dev/null; then
        echo missing
        return
    fi
    {
        [ -f "$1" ] && as_anybody dd if="$1" iflag=nofollow,nonblock,count_bytes,fullblock count="$most" bs=64K status=none && printf x
    } 2>/dev/null | base64 -w 0
    echo
}
eval "$files"
