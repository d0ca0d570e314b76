# Functions that stop services, keep them from starting, and start again whatever has stopped with them.
# input: module state - the module's name, and a folder in /run, which outlasts a killed deploy

# While this file exists, the stopped units can't start.
block=/run/systemd/system-generators/deploy-ssh-$module-block

# A lost connection must not keep us from cleaning up.
say() { printf '%s\n' "$*" || :; }

fail() {
    say "$*" >&2
    exit 1
}

unit_property() { systemctl show --value --property="$2" -- "$1"; }

# is_running UNIT: a job that is under way, such as a backup, doesn't count, because a start would run it again.
is_running() {
    case $(unit_property "$1" ActiveState) in
    active | reloading | refreshing) ;;
    activating) [ "$(unit_property "$1" Type)" != oneshot ] ;;
    *) return 1 ;;
    esac
}

# with_dependents UNIT...: prints them, all that systemd stops with them, and the sockets and timers that would start any of these.
with_dependents() {
    local seen=' ' others
    while [ $# -gt 0 ]; do
        case $seen in *" $1 "*) ;; *)
            seen="$seen$1 "
            # systemctl quotes a name with a backslash.
            others=$(unit_property "$1" RequiredBy,RequisiteOf,BoundBy,ConsistsOf,PropagatesStopTo,TriggeredBy | sed 's/"//g; s/\\\\/\\/g') || return
            # shellcheck disable=SC2086 # a list of units
            set -- "$@" $others
            ;;
        esac
        shift
    done
    printf '%s\n' "$seen"
}

# block_starts: gives the units in $state/blocked a condition that fails. It comes from a generator, because systemd runs those whenever
# it loads units. So the block ends at the very moment at which a switch by any tool has loaded those of another system.
block_starts() {
    mkdir -p "${block%/*}"
    cat >"$state/generator" <<END
#!/bin/sh
PATH=$PATH
[ /run/current-system -ef $(readlink -f /run/current-system) ] || exec rm -f $block
while read -r unit; do
    mkdir -p "\$1/\$unit.d"
    printf '[Unit]\nConditionPathExists=!$block\n' >"\$1/\$unit.d/deploy-ssh-$module.conf"
done <$state/blocked
END
    chmod +x "$state/generator"
    mv "$state/generator" "$block"
    systemctl daemon-reload
}

# show_starts: prints "UNIT TIME STATE" for each blocked service, with the time of its last start.
# shellcheck disable=SC2046 # a list of units
show_starts() {
    set -- $(grep '\.service$' "$state/blocked")
    [ $# = 0 ] || systemctl show --property=Id,InactiveExitTimestampMonotonic,ActiveState -- "$@" |
        awk -F = 'NF { value[$1] = $2 } NF && ++lines % 3 == 0 { print value["Id"], value["InactiveExitTimestampMonotonic"], value["ActiveState"] }'
}

# started_since_stop: prints the services that have run in spite of the block. One that systemd has unloaded shows no time.
started_since_stop() {
    local now
    now=$(show_starts) || return
    printf '%s\n' "$now" | awk '
        FILENAME != "-" { before[$1] = $2; next }
        NF && (($2 != 0 && $2 != before[$1]) || ($3 != "inactive" && $3 != "failed")) { printf "%s%s", separator, $1; separator = ", " }
    ' "$state/starts" -
}

# stop_services UNIT...: notes what runs before it stops anything, and keeps what a killed deploy has noted.
# shellcheck disable=SC2086 # a list of units
stop_services() {
    local all unit
    all=$(with_dependents "$@")
    for unit in $all; do
        # If two modules stop a unit, the one that ends last starts it.
        if is_running "$unit" || grep -qsxF "$unit" "${state%/*}"/*/stopped; then printf '%s\n' "$unit" >>"$state/stopped"; fi
    done
    note_stop
    printf '%s\n' $all >"$state/blocked"
    block_starts
    say "stopping${all% }"
    # Otherwise any unit that wants one of them could cancel its stop.
    systemctl stop --job-mode=replace-irreversibly -- $all
    show_starts >"$state/starts"
}

# note_stop: says for which deploy the units are stopped. Package moves reads this file.
note_stop() {
    printf '%s\n' "module $module" "token $(date +%s%N)" "system $(readlink -f /run/current-system)" "new-system $DEPLOY_SYSTEM" >"$state/stop.new"
    mv "$state/stop.new" "$state/stop"
}

# start_again: ends the block, starts the noted units that the host still has, and then forgets them.
start_again() {
    local unit
    set --
    if [ -e "$state/stopped" ]; then
        # shellcheck disable=SC2013 # a list of units
        for unit in $(sort -u "$state/stopped"); do
            if [ "$(unit_property "$unit" CanStart)" = yes ] && ! is_running "$unit"; then set -- "$@" "$unit"; fi
        done
    fi
    if [ $# -gt 0 ]; then
        say "starting $*"
        # Earlier tries may have used up a unit's starts. This fails for one that systemd has unloaded.
        systemctl reset-failed -- "$@" 2>/dev/null || :
    fi
    # Only now, because systemd refuses to start a socket if something has started its service first.
    rm -f "$block"
    [ $# = 0 ] || systemctl start -- "$@" || return
    rm -rf "$state"
}
