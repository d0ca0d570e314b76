# The run "back": the guard. Its unit starts before the deploy acts, because what undoes an action must not depend on it. It ends when
# a test login has settled what it guards: a switch, our restarts, or the steps and profiles of actions.sh. Its own steps are at the
# end of this file.
#
# uses: connection.sh switching/decision.sh lastresort.sh network.sh rescue.sh restore.sh revived.sh rollback.sh switching/stop.sh stuck.sh loginpath/picture.sh
# uses: probe/clock.sh probe/deploys.sh probe/health.sh probe/lock.sh probe/switchjobs.sh
# uses: switching/copies.sh probe/systems.sh probe/units.sh
# input: dir toplevel - the guard's folder, and the OLD system
# input: test_unit - the unit that activates the new system
# input: confirm - how many seconds a test login has after the activation
# input: stuck_after - after how many idle seconds a switch is stuck on a host that is cut off
# input: reading_interval - the seconds between two readings of the host
# optional: guard_hold_id - set if the deploy has locked the host; see deploy/hold.sh
# hook: await_actions find_culprits undo_culprits - see actions.sh

# activation_is_running: one whose unit is gone has ended, even without a result.
activation_is_running() { [ ! -e "$dir/test.result" ] && ! has_ended "$test_unit"; }

# login_is_overdue ENDED: whether the time is up for an activation that ended at this uptime. A session that waits for services
# postpones the count; see login_due.
login_is_overdue() {
    local due
    [ "$now" -ge $(($1 + confirm)) ] || return 1
    due=$(readlink "$dir/login-due")
    [ "$now" -ge $((${due:-0} + confirm)) ]
}

# keep_upgrade_if_left BUSY: runs keep.sh, once, if the activation has ended and the deployer has left it or hung up.
keep_upgrade_if_left() {
    load_network
    read_connection
    [ "$1" = no ] || return 0
    [ -L "$dir/left" ] || [ "$connection" = hung-up ] || return 0
    mv "$dir/keep.sh" "$dir/keeps" && /bin/sh "$dir/sh" "$dir/keeps" >>"$dir/keep.log" 2>&1
    [ ! -L "$dir/decided" ] || [ "$(readlink "$dir/decided")" = back ] || exit 0
    clock
}

# wait_for_login: returns when a login has come or is overdue, or when the activation is stuck on a host that is cut off.
wait_for_login() {
    local busy=yes pause=1 rounds=0 ended first_reading
    forget_idleness
    clock
    first_reading=$((now + (stuck_after < 120 ? stuck_after / 6 : 20)))
    while :; do
        nap "$pause" "$dir/back.wake"
        [ -d "$dir" ] || exit 0
        [ ! -L "$dir/decided" ] || return 0 # also after a restart of this unit
        clock
        [ $busy = no ] || ended=$now
        if activation_is_running; then busy=yes; else busy=no; fi
        [ ! -e "$dir/keep.sh" ] || keep_upgrade_if_left $busy
        pause=$reading_interval
        rounds=$((rounds + 1))
        [ $rounds -gt 1 ] || continue # most deploys end before the second round, and needn't pay for a reading
        if [ $busy = yes ]; then
            # A reading costs as much as a small switch, and would slow a busy host down even more.
            [ "$now" -ge $first_reading ] || continue
            load_network
            if is_stuck_and_cut_off test; then return 0; fi
        else
            if switch_is_unfinished; then measure_idleness none; else forget_idleness; fi
            [ $((now + pause)) -lt $((ended + confirm)) ] || pause=1
            if login_is_overdue "$ended"; then return 0; fi
        fi
        [ ! -L "$dir/decided" ] || return 0 # a login during the reading could not wake us
    done
}

# decide_about_system: rolls back unless a login comes first. If nothing was activated, only the secrets need to be undone.
decide_about_system() {
    wait_for_login
    if [ -L "$dir/decided" ]; then
        return 0
    elif [ -L "$dir/test.began" ]; then
        make_room
        decide "$dir" back
    elif decide "$dir" confirmed && leads_to /run/current-system "$toplevel"; then
        restore_secrets
    fi
}

# undo_switch: stops an activation that still runs, restores the secrets, and switches to the old system; "unblock" first stops
# stuck jobs. If somebody else has switched the host or keeps the switch's lock, the guard ends here.
undo_switch() {
    if activation_is_running; then
        tell stuck "the switch had been idle for $stuck_after s, so the host stopped it"
        stop_unit "$test_unit"
        try_rollback unblock
    elif grep -qs '^sshd-broken ' "$dir/sshd"; then
        echo 'deploy-ssh: sshd could not start again, so the host rolls back'
        try_rollback switch
    else
        echo "deploy-ssh: no test login confirmed the new system within $confirm s, so the host rolls back"
        if [ "$idle" -gt $((confirm / 2)) ]; then try_rollback unblock; else try_rollback switch; fi
    fi

    # If that has not worked, run the old system's activation script directly, and switch again.
    if ! rollback_has_finished || in_emergency_mode; then
        [ "$rollback_stuck" = yes ] || tell event "its first try to switch back ended with exit code $rollback_status"
        try_rollback direct
        # A service that is slow to stop holds up the way into emergency mode, and so the way out. That job is gone now:
        # we have stopped it, or it has ended by itself just then.
        if [ "$rollback_stuck" = yes ] && { [ -n "$stopped_jobs" ] || in_emergency_mode; }; then try_rollback direct; fi
    fi
}

# undo_restarts: gives the old values to the units that we have restarted; see restarts.sh.
undo_restarts() {
    local unit
    [ -e "$dir/restarts" ] || return 0
    tell event "no test login followed the restarts within $confirm s"
    [ ! -e "$dir/secret-users" ] || record_line undid secrets
    awk '!seen[$0]++ && NF' "$dir/restarts" | while read -r unit; do
        if timeout 60 systemctl --no-block restart -- "$unit"; then record_line restarted "$unit"; fi
    done
}

# try_rollback starts this program again with a method, so that a switch back is a process that can be stopped.
if [ $# -gt 0 ]; then
    switch_back "$1"
    exit
fi

# 1. Wait until all is settled, or until there is a reason to act. Steps and profiles need evidence; for the system, silence is enough.
[ ! -d "$dir/actions" ] || await_actions
guards_only_actions "$dir" || decide_about_system
[ "$(readlink "$dir/decided")" = back ] || exit 0
trap '${guard_hold_id:+return_hold "$dir/seized"}' EXIT
${guard_hold_id:+keep_seized_hold}

# 2. Note why nobody could log in, if the host can tell.
load_network
[ ! -d "$dir/actions" ] || find_culprits
guards_only_actions "$dir" || note_why_cut_off

# 3. Undo what isn't settled, the last thing first. A switch back takes the host's lock when its turn has come.
rollback_status=0
if guards_only_actions "$dir"; then
    ${guard_hold_id:+seize_hold "$dir/seized"}
else
    undo_switch
    if rollback_has_finished; then give_up_copies; fi
    undo_restarts
fi
[ ! -d "$dir/actions" ] || undo_culprits

# 4. If rules or permissions have outlived that, and no login comes, undo them.
restore_way_in $((confirm / 4 + 4))

# 5. If the host is still cut off, restart the network services that have failed.
rm -f "$dir/refused"
if stays_cut_off $((confirm / 4)) && ! switching >/dev/null; then restart_network; fi

# 6. If it still keeps us out, stop the services that were down before. One of them may have removed a route.
if stop_revived_services $((confirm / 4 + 4)); then restart_network; fi

# 7. If it stays cut off, reboot once, where that is safe.
if stays_cut_off "$stuck_after"; then
    note_still_cut_off
    reboot_if_safe
fi
exit "$rollback_status"
