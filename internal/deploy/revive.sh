# Starts units once. It only fails if a start doesn't end; the watch judges the rest.
# input: names - the units, separated by spaces
# input: limit - how many seconds a start may take

last_start_of() { timeout 30 systemctl -P InvocationID show -- "$1"; }

# revive UNIT: resets a unit only if its start limit is in the way. If a dependency keeps it down, it must still show as failed.
revive() {
    local before error
    before=$(last_start_of "$1") || return
    error=$(timeout "$limit" systemctl start -- "$1" 2>&1)
    case $?,$error in
    124,*) return 1 ;;
    0,* | *'dependency job'* | *'Failed to start'*) return 0 ;;
    esac
    [ "$(last_start_of "$1")" = "$before" ] || return 0
    timeout 30 systemctl reset-failed -- "$1" || return
    timeout "$limit" systemctl start -- "$1" 2>/dev/null
    [ $? != 124 ]
}

revive_all() {
    local unit
    for unit in $names; do
        revive "$unit" && continue
        echo "systemd has not finished starting $unit" >&2
        return 1
    done
}

revive_all
