# The run "back": the rollback timer. Its unit starts before the switch, because what undoes the switch must not depend on it.
# Its steps are at the end of this file.
#
# uses: lastresort.sh network.sh rescue.sh restore.sh revived.sh rollback.sh stop.sh stuck.sh wayin.sh
# uses: host/probe/clock.sh host/probe/health.sh host/probe/lock.sh host/probe/switchjobs.sh host/probe/systems.sh
# uses: host/probe/units.sh
# input: dir toplevel - the deploy's folder, and the OLD system
# input: test_unit - the unit that activates the new system
# input: confirm - how many seconds a test login has after the activation
# input: stuck_after - after how many idle seconds a switch is stuck on a host that is cut off
# input: reading_interval - the seconds between two readings of the host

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

# decide confirmed|back: fails if it was decided before. A link appears together with its content, so whoever makes this one
# decides: this timer, or a test login in confirm.sh.
decide() { [ ! -L "$dir/decided" ] && ln -s "$1" "$dir/decided" 2>/dev/null; }

# try_rollback starts this program again with a method, so that a switch back is a process that can be stopped.
if [ $# -gt 0 ]; then
    switch_back "$1"
    exit
fi

# 1. Wait for the activation, and then for a test login.
wait_for_login

# 2. Decide to roll back, unless a login came first. If nothing was activated, only the secrets need to be undone.
if [ -L "$dir/test.began" ]; then
    [ -L "$dir/decided" ] || make_room
    decide back
elif decide confirmed && leads_to /run/current-system "$toplevel"; then
    restore_secrets
fi
[ "$(readlink "$dir/decided")" = back ] || exit 0

# 3. Note why nobody could log in, if the host can tell.
load_network
note_why_cut_off

# 4. Stop an activation that still runs. Then restore the secrets and switch to the old system; "unblock" first stops stuck jobs.
# If somebody else has switched the host or keeps the lock, the timer ends here.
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

# 5. If that has not worked, run the old system's activation script directly, and switch again.
if ! rollback_has_finished || in_emergency_mode; then
    [ "$rollback_stuck" = yes ] || tell event "its first try to switch back ended with exit code $rollback_status"
    try_rollback direct
    # A service that is slow to stop holds up the way into emergency mode, and so the way out. That job is gone now:
    # we have stopped it, or it has ended by itself just then.
    if [ "$rollback_stuck" = yes ] && { [ -n "$stopped_jobs" ] || in_emergency_mode; }; then try_rollback direct; fi
fi

# 6. Give the old values to the units that we have restarted; see guard.sh. If rules or permissions have outlived the switch back,
# and no login comes, undo them.
[ ! -e "$dir/restarts" ] || awk '!seen[$0]++ && NF' "$dir/restarts" | while read -r unit; do timeout 60 systemctl --no-block restart -- "$unit"; done
restore_way_in $((confirm / 4 + 4))

# 7. If the host is still cut off, restart the network services that have failed.
rm -f "$dir/refused"
if stays_cut_off $((confirm / 4)) && ! switching >/dev/null; then restart_network; fi

# 8. If it still keeps us out, stop the services that were down before the switch. One of them may have removed a route.
if stop_revived_services $((confirm / 4 + 4)); then restart_network; fi

# 9. If it stays cut off, reboot once, where that is safe.
if stays_cut_off "$stuck_after"; then
    note_still_cut_off
    reboot_if_safe
fi
exit "$rollback_status"
