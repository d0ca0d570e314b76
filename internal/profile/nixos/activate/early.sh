# Finds the services that run their old unit after a switch. It stops changed services, activates, reloads systemd and starts them
# again. Before the reload, a timer's job or a client can start one or cancel its stop, and the switch's own start then does nothing.
# The same can happen to a changed service that was down.
#
# uses: switch.sh
# uses: host/probe/jobs.sh host/probe/journal.sh host/probe/started.sh host/probe/stopped.sh host/probe/units.sh
# input: dir name toplevel - the deploy's folder, the run, and the system

# started_before TIME SERVICE...: prints those that run, and whose start began before this time in microseconds.
started_before() {
    local time="$1"
    shift
    describe Id,ActiveState,InactiveExitTimestampMonotonic "$@" | TIME=$time awk "$read_properties"'
        is["ActiveState"] ~ /^(activ|re)/ && is["InactiveExitTimestampMonotonic"] + 0 < ENVIRON["TIME"] + 0 { print is["Id"] }'
}

# would_restart OLD SERVICE: whether the switch from this system would have restarted the service if it had been running.
would_restart() {
    local new
    new=$(definition "$toplevel" "$2")
    case $new in '' | *X-RestartIfChanged=false* | *X-ReloadIfChanged=true* | *X-OnlyManualStart=true* | *RefuseManualSt*=true*) return 1 ;; esac
    may_stay_active "$2" && [ "$new" != "$(definition "$1" "$2")" ]
}

# restart_early_starters BEGAN LOADED OLD: takes the start of the switch in milliseconds, systemd's last reload in microseconds, and
# the system that ran before.
# shellcheck disable=SC2046,SC2086 # lists of names
restart_early_starters() {
    local loaded="$2" stopped started early reactivated unit kept='' removed=''
    stopped=$(switch_output | stopped_by_switch)
    started=$(find /run/systemd/units -name 'invocation:*.service' ! -name '*:deploy-ssh-*' -newer "$dir/$name.before" 2>/dev/null | sed 's/^[^:]*://')
    [ -n "$stopped$started" ] && [ -n "$loaded" ] || return 0
    early=$(started_before "$loaded" $stopped $started | sort -u)
    [ -n "$early" ] || return 0
    # A service may have reloaded systemd again. The switch restarts this target between its own reload and the services.
    reactivated=$(timeout 10 systemctl -P InactiveExitTimestampMonotonic show sysinit-reactivation.target)
    if [ "${reactivated:-0}" -gt "${1}000" ] && [ "$reactivated" -lt "$loaded" ]; then loaded=$reactivated; fi
    for unit in $(started_before "$loaded" $early); do
        printf '%s\n' "$stopped" | grep -qxF -- "$unit" || would_restart "$3" "$unit" || continue
        printf 'deploy-ssh: %s was started from its old unit during the switch\n' "$unit"
        if [ -n "$(definition "$toplevel" "$unit")" ]; then kept="$kept $unit"; else removed="$removed $unit"; fi
    done
    [ -z "$removed" ] || timeout 600 systemctl stop -- $removed </dev/null
    [ -z "$kept" ] || timeout 600 systemctl restart -- $kept </dev/null
    for unit in $(started_before "$loaded" $kept $removed); do
        printf 'Failed to restart %s: it runs its old unit\n' "$unit"
        [ "$switch_status" != 0 ] || switch_status=4
    done
}
