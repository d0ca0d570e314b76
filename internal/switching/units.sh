# Activates a system, for a deploy and for a rollback, and repairs what switch-to-configuration leaves undone.
#
# uses: early.sh lists.sh switch.sh
# uses: probe/jobs.sh probe/inputs.sh probe/noteinputs.sh probe/steady.sh probe/systems.sh probe/units.sh probe/notes.sh
# input: dir name toplevel - the deploy's folder, the run, and the system
# global: link_before - what current_link printed before the last switch
# global: progressed - yes once a switch of this run may have changed the host
progressed=no

# activate_system: returns the status of the switch. Call exec_note_sockets first, which may still run in the background.
activate_system() {
    local began loaded agenix=agenix-install-secrets.service
    wait
    unit_clock
    began=$at
    [ $progressed = yes ] || printf '%s\n' "$began" "$states" 2>/dev/null >"$dir/$name.before"
    note_inputs "$began" 9>&-
    # A switch doesn't run agenix's unit again, although the host may have got its key meanwhile.
    if [ -e "$toplevel/etc/systemd/system/$agenix" ] && lacks_secrets; then echo $agenix | add_to_list restart; fi
    link_before=$(current_link)
    note_services
    run_switch exec_switch test
    unit_clock
    amend_inputs "$at" 9>&-
    loaded=$(exec timeout 10 systemctl -P UnitsLoadTimestampMonotonic show 2>/dev/null)
    if reload_was_refused "$began" "$loaded"; then plan_unloaded_units; else restart_early_starters "$began" "$loaded" 9>&-; fi
    restart_moved_sockets "$(cat "$dir/sockets")" "$began" 9>&-
    return "$switch_status"
}

# exec_note_sockets: becomes systemctl, so call it in the background.
exec_note_sockets() { exec_list_sockets >"$dir/sockets"; }

# current_link: identifies the link to the running system. Each activation makes a new one.
current_link() { [ ! -L /run/current-system ] || stat -c '%i %z' /run/current-system; }

link_is_unchanged() { [ "$link_before" = "$(current_link)" ]; }

switch_never_began() { link_is_unchanged && { switch_was_refused || switch_met_lock; }; }

# note_progress: after a failed switch, takes back NAME.began if no switch of this run has begun.
note_progress() {
    switch_never_began || progressed=yes
    [ $progressed = yes ] || rm -f "$dir/$name.began"
}

# reload_was_refused TIME LOADED: whether systemd has not loaded the new system's units in an activation that began when unit_clock gave
# TIME. An old systemd doesn't tell when it has LOADED them.
reload_was_refused() {
    [ -n "$2" ] && [ "${2%???}" -lt "$1" ] || return 1
    ! link_is_unchanged && leads_to /run/current-system "$toplevel"
}

# plan_unloaded_units: after a refused reload, the activation has restarted units by their old definitions. Another switch would
# find no change, so this plans their restart.
plan_unloaded_units() {
    local old=''
    echo yes >"$dir/$name.unloaded"
    # An interrupted switch has left its lists.
    [ -s /run/nixos/start-list ] && return 0
    read -r old _ <"$baseline_note"
    (read_states all && printf '%s\n' "$states") | sed -n 's/^\([^ ]*\) .* ActiveState=active.* InvocationID=\([^ ]*\).*/\1 \2/p' | while read -r unit run; do
        # For sockets see restart_moved_sockets.
        case $unit in *.target | *.mount | *.automount | *.swap | *.socket) continue ;; esac
        if grep -q " InvocationID=$run" "$baseline_note" || serves_connection "$unit"; then continue; fi
        new=$(definition "$toplevel" "$unit")
        case $new in '' | *X-RestartIfChanged=false* | *RefuseManualStop=true*) continue ;; esac
        [ "$new" = "$(definition "$old" "$unit")" ] || printf '%s\n' "$unit"
    done | add_to_list restart
    echo multi-user.target | add_to_list start
    printf 'deploy-ssh: systemd refused to load the new units; the next switch starts them and restarts these: %s\n' "$(tr '\n' ' ' </run/nixos/restart-list)"
}

exec_list_sockets() { exec timeout 30 systemctl --plain --no-legend --no-pager --full --show-types list-sockets 2>/dev/null; }

# socket_addresses LIST: prints a line "ADDRESS TYPE UNIT" for each address in a list of exec_list_sockets. What a socket triggers is
# left out, because that changes with each connection.
socket_addresses() { printf '%s\n' "$1" | sed -n 's/  */ /g;s/\( [^ ]*\.socket\) .*/\1/p'; }

# restart_moved_sockets BEFORE TIME: restarts sockets whose addresses have changed since exec_list_sockets printed
# BEFORE, when unit_clock gave TIME. When systemd loads its units it closes the old addresses, but it opens the new
# ones only when the socket starts. It calls the socket active all the while, so a switch leaves it alone. A socket
# can't start while its service runs, so that restarts too, unless it serves one connection. If the service forbids that, this makes a note.
restart_moved_sockets() {
    local before after
    after=$(exec_list_sockets)
    [ "$1" != "$after" ] || return 0
    before=$(socket_addresses "$1")
    after=$(socket_addresses "$after")
    [ "$before" != "$after" ] || return 0
    printf '%s\n%s\n' "$before" "$after" | sort | uniq -u | sed 's/.* //' | sort -u | while read -r socket_unit; do
        # The others have started or stopped meanwhile.
        printf '%s\n' "$before" | grep -qF " $socket_unit" || continue
        printf '%s\n' "$after" | grep -qF " $socket_unit" || continue
        since=$(timeout 10 systemctl -P ActiveEnterTimestampMonotonic show "$socket_unit")
        [ "${since%???}" -lt "$2" ] || continue
        services=$(timeout 10 systemctl -P Triggers show "$socket_unit")
        # shellcheck disable=SC2086 # one word for each service
        if serves_connection "${services%% *}" || ! timeout 10 systemctl -q is-active $services; then
            printf 'deploy-ssh: restarting %s, because its addresses have changed\n' "$socket_unit"
            timeout 60 systemctl restart "$socket_unit" </dev/null
        elif ! restart_with_service "$socket_unit" "$services"; then
            printf '%s %s\n' "$socket_unit" "$(timeout 10 systemctl -P InvocationID show "$socket_unit")" >>/run/deploy-ssh/deaf
            printf 'deploy-ssh: %s has new addresses, but listens on them only after it and its service restart\n' "$socket_unit"
        fi
    done
}

# restart_with_service SOCKET SERVICE: restarts a socket and its running service. It fails if the socket has not restarted, and
# leaves alone a service that a switch would not restart either. Units that require the service keep running.
restart_with_service() {
    local socket_status
    case $(definition "$toplevel" "$2") in
    '' | *X-RestartIfChanged=false* | *X-ReloadIfChanged=true* | *X-OnlyManualStart=true* | *RefuseManualSt*=true*) return 1 ;;
    esac
    printf 'deploy-ssh: restarting %s and %s, because the addresses have changed\n' "$1" "$2"
    timeout 120 systemctl --job-mode=ignore-requirements stop "$2" </dev/null && timeout 60 systemctl restart "$1" </dev/null
    socket_status=$?
    timeout 120 systemctl start "$2" </dev/null
    return $socket_status
}
