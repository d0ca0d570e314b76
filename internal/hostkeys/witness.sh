# ssh runs this with node or hop, then the reason, the host's name, the key's type and the key. The user's
# own KnownHostsCommand may follow.
# A second check by one ssh ends it: the name may come from freed memory (ssh_login in sshconnect.c; see README.md).
if [ "$2" = HOSTNAME ]; then
    checked=$0.checked.${SSH_WITNESS_LOGIN:-}.$PPID
    [ ! -e "$checked" ] || exit 1
    true >"$checked" || exit 1
fi
[ "$4" = NONE ] || printf '%s %s %s %s\n' "$1" "$3" "$4" "$5" >>"$0.keys"
# Logins side by side share that record, so each also has a file of its own for the node's key.
[ "$1 $2" != 'node HOSTNAME' ] || printf '%s %s %s %s\n' "$1" "$3" "$4" "$5" >"$0.login.${SSH_WITNESS_LOGIN:-}"
[ ! -e "$0.revoked.$1" ] || cat "$0.revoked.$1"
[ $# -gt 5 ] || exit 0
named=$0.named.$1
shift 5
lines=$("$@") || exit
printf '%s\n' "$lines" | tee "$named"
