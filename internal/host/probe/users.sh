# Looks at the services of lingering users. A switch restarts those that have changed, and notices only a start that fails.
# uses: notes.sh systems.sh userservices.sh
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

# ask_users WHICH: is user_services for each of them. A note counts until its activation or reboot has ended well, and without one
# only the question for "others" costs a process.
ask_users() {
    local note=/dev/null
    if [ -e "$baseline_note" ] && [ -s "$users_note" ]; then note=$users_note; elif unseen_boot; then note=$reboot_note; fi
    if [ "$note" != /dev/null ] || [ "$1" = others ]; then each_lingering user_services "$1" "$note"; fi
}
