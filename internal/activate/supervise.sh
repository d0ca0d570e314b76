# Follows a run to its end, waits until the host has come to rest, and reports it.
#
# uses: cleanup.sh log.sh switching/sshd.sh probe/journalnews.sh
# uses: probe/clock.sh probe/lock.sh probe/observe.sh probe/say.sh probe/steady.sh
# uses: probe/systems.sh probe/units.sh probe/failures.sh probe/started.sh
# uses: probe/ports.sh probe/stale.sh probe/secondstart.sh probe/guests.sh
# input: dir name action - the deploy's folder, the run, and what that asks of switch-to-configuration
# input: toplevel to_boot - the system and, if that is a specialisation, its base
# input: log failing_before - the run's output, and the units that were failing before it
# input: settle - how many milliseconds a service must run that doesn't say that it is ready; 0 to wait for none
# input: patience - how many seconds to wait for somebody else's switch
# input: hurry - 1 if a test login may begin before the services are known to be steady
# input: attached - 1 if another deploy has started the run and reads its result
# input: cleans_up - 1 if a good end of this run is the end of a deploy
# optional: hold_id - set if the deploy has locked the host; see deploy/hold.sh
# global: worked_ahead - yes once work_ahead has run
# hook: start_early - starts the unit of the boot entry's run
worked_ahead=no

follow_run() {
    follow_log work_ahead
    [ "$action" != test ] || finish_activation
    # Nobody removes the record before this; see remove_old_runs.
    [ "$attached" = 1 ] || : >"$dir/$name.read"
    # The profile must lead to the system before the root goes that protects it from the garbage collector.
    if [ "$cleans_up" = 1 ] && [ "$run_status" = 0 ] && profile_has_system; then
        remove_old_runs
        ${hold_id:+end_hold}
    fi
}

profile_has_system() { unwrap /nix/var/nix/profiles/system && leads_to "$unwrapped" "$toplevel"; }

# finish_activation: waits for services and for other switches, and then lets the test login begin.
finish_activation() {
    if may_have_succeeded; then work_ahead; fi
    rested=0
    if [ "$settle" -gt 0 ] && has_started_units; then wait_for_services; fi
    wait_for_others
    if [ "$name" = test ] && leads_to /run/current-system "$toplevel"; then check_sshd; fi
    if may_have_succeeded && ! early_login_counts; then invite_login; fi
    # The boot entry's run looks at these again.
    [ -z "$states" ] || started_services >"$dir/started" 2>/dev/null
}

# may_have_succeeded: status 4 is a good end too if only units have failed that had failed before.
may_have_succeeded() { [ "$run_status" = 0 ] || [ "$run_status" = 4 ]; }

# has_started_units: with 2 a snippet has failed, but units have started all the same, and one may yet lock us out.
has_started_units() { may_have_succeeded || [ "$run_status" = 2 ]; }

# early_login_counts: whether work_ahead has invited a login, and the host was already at rest then.
early_login_counts() { [ "$hurry" = 1 ] && [ "$rested" = 0 ]; }

# invite_login: has the deployer begin the test login, if the host still runs the new system.
# If the deployer is still there to hear that, it must not get an upgrade kept by hanging up on a login that fails.
invite_login() { ! leads_to /run/current-system "$toplevel" || { say steady yes && withdraw_keep; }; }

# withdraw_keep: from now on the guard rolls back without a test login, also after a major upgrade; see keep.sh.
withdraw_keep() { [ ! -e "$dir/keep.sh" ] || [ -L "$dir/left" ] || rm -f "$dir/keep.sh"; }

# work_ahead: begins what follows a good activation while the host is still being read.
work_ahead() {
    [ $worked_ahead = no ] || return 0
    worked_ahead=yes
    [ "$hurry" = 0 ] || invite_login
    start_early &
}

# wait_for_services: switch-to-configuration itself watches units for only a quarter of a second.
wait_for_services() {
    say settling yes
    extend_deadlines $((settle / 1000))
    await_recovery "$settle" announce_wait
    ${hold_id:+renew_hold}
    login_due 0
}

# wait_for_others: waits while somebody else switches the host. What the host shows meanwhile is the result of neither switch.
wait_for_others() {
    local deadline
    clock
    deadline=$((now + patience))
    while [ "$now" -lt $deadline ] && switching >/dev/null; do
        states='' rested=1
        say alive yes
        ${hold_id:+renew_hold}
        sleep 1
        clock
    done
}

# login_due SECONDS: notes that the fresh login begins in that time at the latest. Each way back that waits
# now counts from then, so that our own wait for services never takes a host back.
# A link needs no room on a full /run.
login_due() {
    local due_of
    clock
    for due_of in /run/deploy-ssh/*/back.sh; do
        [ ! -e "$due_of" ] || [ -L "${due_of%/*}/decided" ] || ln -sfn $((now + $1)) "${due_of%/*}/login-due"
    done
}

# extend_deadlines SECONDS: keeps the rollback timers and our lock from running out during a wait for services, with a margin.
extend_deadlines() {
    login_due $(($1 + 40))
    ${hold_id:+renew_hold $(($1 + 40))}
}

# announce_wait SECONDS UNIT WHY: tells the deployer which service we wait for, and which ones have crashed; see await_steady.
announce_wait() {
    extend_deadlines "$1"
    printf '%s\n' "$pending" | sed -nE 's/^[^ ]* (.*) (restarted|crashed|due)$/crashed \1/p'
    say settling "$3 $2 $1"
}

# say_repaired: prints what has happened since to the units that have failed before or during the activation.
say_repaired() {
    local units="$failing_before"
    [ "$run_status" != 4 ] || units="$units $(named_by_switch "$log")"
    # shellcheck disable=SC2086 # a list of names
    say_events "$dir/test.began" $units
}

# report_host: reports the host at the end of the run, where the run has recorded that, with the
# links that have changed since. Otherwise it reports the host as it is now.
report_host() {
    local kept link now_at
    kept=
    [ ! -e "$dir/$name.found" ] || kept=$newline$(cat "$dir/$name.found")$newline
    case $kept in
    *"${newline}observed yes$newline"*)
        for link in running:/run/current-system profile:/nix/var/nix/profiles/system; do
            [ -e "${link#*:}" ] || continue
            resolve_system "${link#*:}"
            now_at="${link%%:*} $resolved"
            case $kept in *"$newline$now_at$newline"*) ;; *) say since "$now_at" ;; esac
        done
        say observation follows
        printf '%s' "${kept#?}"
        ;;
    *)
        say observation follows
        # After an activation its units are compared with those before.
        [ "$name" != test ] || unit_changes
        [ "$name" != test ] || [ -z "$states" ] || failed_units 2>/dev/null >"$dir/left-failed" # for rerun.sh
        [ "$name" != test ] || say_repaired
        [ "$name" != test ] || say_new_runs "$dir/test.before"
        [ "$name" != test ] || say_guests "$dir/test.scopes"
        say_sshd "$name"
        [ "$name" != test ] || say_closed_ports "$dir/ports"
        case $name in test | back) say_stale ;; esac
        if [ "$name" = test ]; then say_journal_news "$dir/test" & fi # observe waits for it
        observe "$to_boot"
        ;;
    esac
}
