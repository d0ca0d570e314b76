# Stops the services that were down when we last logged in, on a host that is still cut off after its rollback. The old system starts
# them too, so it is no way out if a VPN that lacked its key has got one since, and now takes our route.
#
# uses: direct.sh loginpath/facts.sh network.sh rescue.sh restore.sh switching/stop.sh stuck.sh loginpath/picture.sh
# uses: probe/health.sh probe/jobs.sh
# input: dir undone - the deploy's folder, and the new system
# optional: had_peer - our login; see load_network

# was_down SERVICE: a stopped service counts like a failed one, because that is how the next deploy finds what this file has stopped.
# If the rollback has led to another system than the one that ran, a service may simply not have existed.
was_down() {
    grep -qsxF -- "$1" "$dir/before.failing" && return 0
    ! grep -qxF -- "/run/systemd/units/invocation:$1" "$dir/services" || return 1
    [ -e "$dir/before.files" ] || [ -n "$(definition "$undone" "$1")" ]
}

# revived_services: prints those that were down and run now, without jobs and services that start on demand.
revived_services() {
    local unit
    [ -s "$dir/services" ] || return 0
    printf '%s\n' /run/systemd/units/invocation:*.service | lasting_services | while read -r unit; do
        was_down "$unit" || continue
        [ -z "$(timeout 10 systemctl -P WantedBy,RequiredBy,BoundBy,UpheldBy show -- "$unit")" ] || printf '%s\n' "$unit"
    done
}

# route_has_moved ROUTE: whether our login had another one. A mesh VPN withdraws the route to a peer that goes offline, so a move out
# of a tunnel shows nothing.
route_has_moved() {
    local earlier
    read -r earlier 2>/dev/null <"$dir/before.route" && [ "$1" != "$earlier" ] || return 1
    ! is_tunnel "${earlier##* }" || is_tunnel "${1##* }"
}

# own_fault: prints how the host itself keeps us out. It prints nothing if the deployer or the network may just be away.
own_fault() {
    local fault route
    if [ -n "$(network_fault)" ] && cable_is_out; then return 0; fi
    route=$(login_route)
    if route_has_moved "$route"; then
        printf '%s\n' "its route to $had_peer had changed to ${route:-none}"
    else
        fault=$(cut_off_by)
        [ "$fault" = silent-gateway ] || cut_off_in_words "$fault"
    fi
}

# stop_revived_services SECONDS: gives a login so much time first. Fails if it had no reason to stop any.
stop_revived_services() {
    local fault outcome unit
    rests_on_old_system && [ -n "$(revived_services)" ] || return 1
    ! in_emergency_mode || return 1 # stopping its console would only hide why the host needs a reboot
    # A refusal doesn't end this wait, because it may be sshd's penalty for the logins before the rollback.
    ! login_comes "$1" 'services run that were down before the switch' || return 1
    fault=$(own_fault)
    [ -n "$fault" ] && rests_on_old_system || return 1
    tell event "the switch back did not help: $fault"
    for unit in $(revived_services); do
        stop_unit "$unit" >&2
        if [ -L "/run/systemd/units/invocation:$unit" ]; then outcome='could not stop'; else outcome=stopped; fi
        printf '%s\n' "it $outcome $unit, which was down before the switch"
    done | tell_changes
    rm -f "$dir/refused"
}
