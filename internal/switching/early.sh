# Finds the services that run their old unit after a switch. It stops changed services, activates, reloads systemd and starts them
# again. Before the reload, a timer's job or a client can start one or cancel its stop, and the switch's own start then does nothing.
# The same can happen to a changed service that was down.
#
# uses: switch.sh
# uses: probe/jobs.sh probe/journal.sh probe/started.sh probe/systems.sh probe/units.sh
# input: toplevel log - the system, and the run's output
# global: system_before links_before - set by note_services

# note_services: notes before a switch which system runs, and the links that systemd keeps for running services.
note_services() {
    set -- /run/systemd/units/invocation:*.service
    resolve /run/current-system
    system_before=$resolved links_before="$* "
}

# started_before TIME SERVICE...: prints those that run, and whose start began before this time in microseconds.
started_before() {
    local time="$1"
    shift
    exec_describe Id,ActiveState,InactiveExitTimestampMonotonic "$@" | TIME=$time awk "$read_properties"'
        is["ActiveState"] ~ /^(activ|re)/ && is["InactiveExitTimestampMonotonic"] + 0 < ENVIRON["TIME"] + 0 { print is["Id"] }'
}

# would_restart SERVICE: whether the switch would have restarted the service if it had been running.
would_restart() {
    local new
    new=$(definition "$toplevel" "$1")
    case $new in '' | *X-RestartIfChanged=false* | *X-ReloadIfChanged=true* | *X-OnlyManualStart=true* | *RefuseManualSt*=true*) return 1 ;; esac
    [ "$new" != "$(definition "$system_before" "$1")" ]
}

# restart_early_starters BEGAN LOADED: takes the start of the switch in milliseconds, and systemd's last reload in microseconds.
# shellcheck disable=SC2046,SC2086 # lists of names
restart_early_starters() {
    local loaded="$2" stopped started='' early reactivated unit kept='' removed=''
    stopped=$(exec_stopped_by_switch "$log" "$log_start")
    for unit in /run/systemd/units/invocation:*.service; do
        case $links_before in *"$unit "*) ;; *) started="$started ${unit#*:}" ;; esac
    done
    [ -n "$stopped$started" ] && [ -n "$loaded" ] || return 0
    early=$(started_before "$loaded" $stopped $started)
    [ -n "$early" ] || return 0
    # A service may have reloaded systemd again. The switch restarts this target between its own reload and the services.
    reactivated=$(timeout 10 systemctl -P InactiveExitTimestampMonotonic show sysinit-reactivation.target)
    if [ "${reactivated:-0}" -gt "${1}000" ] && [ "$reactivated" -lt "$loaded" ]; then loaded=$reactivated; fi
    for unit in $(started_before "$loaded" $early | sort -u); do
        printf '%s\n' "$stopped" | grep -qxF -- "$unit" || would_restart "$unit" || continue
        ! serves_connection "$unit" || continue
        case $(definition "$toplevel" "$unit") in
        '') removed="$removed $unit" ;;
        *RemainAfterExit=[ty1]*) kept="$kept $unit" ;;
        *Type=oneshot*) continue ;; # a job may take hours, and its next run has the new unit
        *) kept="$kept $unit" ;;
        esac
        printf 'deploy-ssh: %s was started from its old unit during the switch\n' "$unit"
    done
    [ -z "$removed" ] || timeout 600 systemctl stop -- $removed </dev/null
    [ -z "$kept" ] || timeout 600 systemctl restart -- $kept </dev/null
    for unit in $(started_before "$loaded" $kept $removed); do
        printf 'Failed to restart %s: it runs its old unit\n' "$unit"
        [ "$switch_status" != 0 ] || switch_status=4
    done
}
