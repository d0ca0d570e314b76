# show FILE: prints the file as a line of base64, with an x at its end if it was read. A user who owns nothing reads it:
# what others on the host may not see has perhaps a password in it, and no link leads to somebody's secrets. Services run as
# nobody, but systemd gives no user the id 65535 (its UIDS-GIDS.md).
show() {
    {
        [ -f "$1" ] && setpriv --reuid 65535 --regid 65535 --clear-groups -- \
            dd if="$1" iflag=nofollow,nonblock,count_bytes,fullblock count="$most" bs=64K status=none && printf x
    } 2>/dev/null | base64 -w 0
    echo
}
eval "$files"
