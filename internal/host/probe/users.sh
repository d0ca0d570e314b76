# Looks at the services of lingering users. A switch restarts those that have changed, and notices only a start that fails.
# uses: say.sh

# lingering: prints "NAME UID GID" for each such user whose own systemd runs.
lingering() {
    local lingers user uid gid
    for lingers in /var/lib/systemd/linger/*; do
        [ ! -e "$lingers" ] || timeout 10 getent passwd -- "${lingers##*/}"
    done | while IFS=: read -r user _ uid gid _; do
        [ ! -L "/run/systemd/units/invocation:user@$uid.service" ] || printf '%s %s %s\n' "$user" "$uid" "$gid"
    done
}

# users_starting MILLISECONDS: whether a service of theirs has started in that time. Each switch starts nixos-activation.
users_starting() {
    local uid
    lingering | while read -r _ uid _; do
        timeout 10 find "/run/user/$uid/systemd/units" -maxdepth 1 -name 'invocation:*.service' ! -name 'invocation:nixos-activation.service' \
            -mmin "-$(($1 / 60000)).$(printf %03d $(($1 % 60000 / 60)))" -print -quit 2>/dev/null
    done | { read -r _; }
}

# user_failures: prints their services that have failed, or that their systemd has restarted after a failure, as facts.
user_failures() {
    local user uid gid unit
    lingering | while read -r user uid gid; do
        timeout -k 1 10 setpriv --reuid "$uid" --regid "$gid" --clear-groups -- \
            env -i XDG_RUNTIME_DIR="/run/user/$uid" "$(command -v systemctl)" --user --property=Id,Result,NRestarts show '*.service' </dev/null 2>/dev/null |
            head -c 100000 | awk -v RS= '/NRestarts=[1-9]/ || !/Result=success/ { if (match($0, /Id=[-A-Za-z0-9:_.@\\]+/) && n++ < 20) print substr($0, RSTART + 3, RLENGTH > 259 ? 256 : RLENGTH - 3) }' |
            while read -r unit; do say user-failed "$unit ($user)"; done
    done
}
