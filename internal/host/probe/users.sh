# Looks at the services of lingering users. A switch restarts those that have changed, and notices only a start that fails.
# global: lingering_accounts has_all_accounts - their lines of passwd, and yes if none is missing; set by read_lingering_accounts

# each_lingering COMMAND...: calls the command with NAME UID GID of each such user whose own systemd runs, until a call fails.
each_lingering() {
    local user uid gid
    if [ -z "${lingering_accounts:-}" ] || [ "$has_all_accounts" = no ]; then read_lingering_accounts; fi
    [ -n "$lingering_accounts" ] || return 0
    while IFS=: read -r user _ uid gid _; do
        [ -L "/run/systemd/units/invocation:user@$uid.service" ] || continue
        "$@" "$user" "$uid" "$gid" </dev/null || return 1
    done <<END
$lingering_accounts
END
}

# read_lingering_accounts: asks for each user separately, so that a slow directory service hides only its own users.
read_lingering_accounts() {
    local file account
    lingering_accounts='' has_all_accounts=yes
    for file in /var/lib/systemd/linger/*; do
        [ -e "$file" ] || continue
        if account=$(exec timeout 10 getent passwd -- "${file##*/}"); then
            lingering_accounts="$lingering_accounts$account
"
        else
            has_all_accounts=no
        fi
    done
}

# users_starting MILLISECONDS: whether a service of theirs has started in that time. Each switch starts nixos-activation.
users_starting() {
    local thousandths=$((1000 + $1 % 60000 / 60)) # the leading 1 keeps the zeros after the decimal point
    ! each_lingering has_started_nothing "$(($1 / 60000)).${thousandths#1}"
}

# has_started_nothing MINUTES NAME UID
has_started_nothing() {
    [ -z "$(timeout 10 find "/run/user/$3/systemd/units" -maxdepth 1 -name 'invocation:*.service' -mmin "-$1" \
        ! -name 'invocation:nixos-activation.service' -print -quit)" ]
} 2>/dev/null

# user_failures: prints their services that have failed, or that their systemd has restarted after a failure, as facts.
user_failures() { each_lingering failures_of_user; }

# failures_of_user NAME UID GID
failures_of_user() {
    timeout -k 1 10 setpriv --reuid "$2" --regid "$3" --clear-groups -- \
        env -i PATH="$PATH" XDG_RUNTIME_DIR="/run/user/$2" systemctl --user --property=Id,Result,NRestarts show '*.service' 2>/dev/null |
        head -c 100000 | NAME=$1 awk -v RS= '
            (/NRestarts=[1-9]/ || !/Result=success/) && match($0, /Id=[-A-Za-z0-9:_.@\\]+/) && n++ < 20 {
                print "user-failed", substr($0, RSTART + 3, RLENGTH > 259 ? 256 : RLENGTH - 3), "(" ENVIRON["NAME"] ")"
            }'
}
