# Restarts the units that still use an old secret, starts those that have waited for one, and reads the host. It prints
#   restarted UNIT BEFORE AFTER   for each of these units
#   absent UNIT                   if it should use a changed secret and can't run
#   stopped UNIT                  if somebody, or a dependent's condition, has stopped it
#   busy UNIT                     if it is a timer's running job, which we leave alone
#   own UNIT                      if its restart would end the deploy
#   starved UNIT                  if it is wanted, and down with one in $unsupplied
#   broken UNIT                   if it is in $seen_failed, and had not failed before the first restart
# uses: folder.sh owners.sh outside.sh uses.sh dependents.sh due.sh order.sh steps/command/turn.sh host/probe/guests.sh
# uses: host/probe/say.sh host/probe/clock.sh host/probe/secrets.sh host/probe/observe.sh host/probe/units.sh host/probe/steady.sh host/probe/secondstart.sh host/probe/stale.sh
# input: secrets_folder secrets - see host/probe/secrets.sh
# input: toplevel - the wanted system
# input: settle - how many milliseconds a service must run that says nothing about itself
# input: steady - 1 if an activation has just found all services steady
# input: compares - 1 if the deployer compares the units that don't run
# input: seen_failed - the units that the deployer has seen failed, one a line
# input: spared - the secrets to leave as they are
# input: unsupplied - the units that need a secret which stays missing
# optional: stale_runs - stale services to restart as well, each as UNIT,RUN
# optional: second_starts - units that the switch could not start ahead of these restarts
# optional: own_service - the service that runs this deploy
# optional: timer - the script that puts the restarts under the guard; see restarts.sh in package activate
# global: failed_before - the failed units that are not our doing; set by compare_failures
# global: scope - for await_steady and units

settle_secrets() {
    local stale_run
    if [ -e "$secrets_folder" ]; then
        enter there && one_at_a_time || return
        if [ -e "$memo/again" ]; then
            read_notes "$memo/again" # The old secrets are back, and so are their owners.
        else
            give_to_owners || return
            read_notes "$memo/units"
        fi
    fi
    for stale_run in ${stale_runs:-}; do
        uses="$uses ${stale_run%,*}" old="$old $stale_run"
    done
    [ -z "${second_starts:-}" ] || uses="$uses $second_starts" barred="$barred $second_starts" tried="$tried $second_starts"
    find_due && spare_timer_jobs && spare_own_service && start_timer && compare_failures || return
    [ -z "$due" ] || { note_guests /run/deploy-ssh/restart.scopes "$due"; restart_due; } || return
    [ -z "$due" ] || { unit_clock && amend_inputs "$at"; }
    say_stopped_dependents || return
    release "$secrets"
    exec 9>&- # ends one_at_a_time

    if ! is_steady_already; then
        await_services
        [ -z "$due" ] || await_guests /run/deploy-ssh/restart.scopes >/dev/null
        [ -z "${guest_facts:-}" ] || printf '%s\n' "$guest_facts"
        say_outcomes
        units
    fi
    say_starved || return
    observe "$toplevel"
}

# give_to_owners: corrects the permissions of the secrets whose owners exist by now. Their units become $barred.
give_to_owners() {
    local late='' name owner group mode file units
    # shellcheck disable=SC2086 # its words
    read_permissions $secrets
    while read -r name owner group mode _ _ file units; do
        if [ -z "$name" ] || [ ! -f "$file" ] || has "$spared" "$name"; then
            continue
        elif ! has_accounts "$owner" "$group"; then
            late=1
        elif ! has_permissions "$file" "$owner" "$group" "$mode"; then
            # In a user's folder the file can become a link at any time, and chmod would follow that.
            if is_outside "$file"; then chown -h "$owner:$group" "$file"; else own "$file" "$owner" "$group" "$mode"; fi || return
            barred="$barred $units" uses="$uses $units"
        fi
    done <<END
$secrets
END
    [ -n "$late" ] || [ ! -e ./.late ] || rm -f ./.late
    return 0
}

# spare_timer_jobs: takes the running jobs of timers out of $due, by the rule of own_obstacle in host/probe/stale.sh.
# shellcheck disable=SC2086 # lists of names
spare_timer_jobs() {
    local running properties unit
    running=$(names_of "$due" 'active |activating ')
    [ -n "$running" ] || return 0
    properties=$(timeout 60 systemctl -p Id,SubState,TriggeredBy,WantedBy,Restart show -- $running) || return
    case $properties in *.timer*) ;; *) return 0 ;; esac
    for unit in $(printf '%s\n' "$properties" | awk -v RS= '/[.]timer/ && !/SubState=exited|Restart=always|multi-user[.]target/' | sed -n '/[.]service$/s/^Id=//p'); do
        say busy "$unit"
        due=$(without "$due" "$unit")
    done
}

# spare_own_service: takes it out of $due, with the units that it would restart with.
spare_own_service() {
    local unit
    [ -z "${own_service:-}" ] || for unit in $(names_of "$due" "$runs"); do
        printf '%s\n' "$unit -" "$(dependents "$runs" "$unit")" | grep -qxF -e "$own_service -" -e "$own_service active -" || continue
        say own "$unit"
        due=$(without "$due" "$unit")
    done
}

# start_timer: the time for the test login begins when this script ends, also if a restart has cut its connection. After the
# timer's rollback, nothing is due.
# shellcheck disable=SC2046 # lists of names
start_timer() {
    [ -n "${timer:-}" ] || return 0
    trap '(set -- 0 "" && eval "$timer") 2>/dev/null' EXIT
    trap 'exit 1' HUP PIPE TERM
    (set -- 600 "$(in_start_order "$(names_of "$due")" $(names_of "$due"))" && eval "$timer") || { [ $? = 76 ] && due=''; }
}

# compare_failures: prints the units that have failed since an earlier try's restarts.
compare_failures() {
    local unit
    failed_before=$seen_failed
    [ -e "$memo/failed" ] || return 0
    printf '%s\n' "$seen_failed" | grep -vxF -e '' -f "$memo/failed" | while read -r unit; do say broken "$unit"; done
    # A unit that has been repaired once has no old failure any more.
    failed_before=$(printf '%s\n' "$seen_failed" | grep -xF -f "$memo/failed")
    printf '%s\n' "$failed_before" >"$memo/failed"
}

# restart_due: restarts the due units, those of $second_starts last, and then starts those of them and of their dependents that
# are still down.
# shellcheck disable=SC2046,SC2086 # lists of names
restart_due() {
    local first="$due" stale failed needy names deadline
    [ -z "${second_starts:-}" ] || first=$(without "$due" "$second_starts")
    stale=$(names_of "$first" "$runs|deactivating|failed|skipped|done|ended")
    failed=$(names_of "$first" failed)
    needy=$(wanted_dependents "$due") || return
    add_due "$needy"
    names=$(names_of "$due")
    if [ -d "$memo" ]; then
        printf '%s\n' "$failed_before" >"$memo/failed" && printf '%s\n' "$due" >>"$memo/restarted" || return
    fi
    # Tries with a bad secret may have used up the starts that systemd allows.
    [ -z "$failed" ] || timeout 30 systemctl reset-failed -- $failed
    clock
    deadline=$((now + 300))
    # systemd restarts their dependents itself, once and in the right order.
    if [ -z "${second_starts:-}" ]; then
        run_jobs restart $deadline "$names" $stale || return
    else
        restart_in_two_rounds $deadline "$names" $stale || return
    fi
    described=$(describe_uses $names) || return
    run_jobs start $deadline "$names" $(names_of "$described" inactive) $(names_of "$needy" skipped)
}

# restart_in_two_rounds DEADLINE ALL UNIT...: the second round has $second_starts, and the units that are ordered after those.
# shellcheck disable=SC2086 # lists of names
restart_in_two_rounds() {
    local deadline="$1" all="$2" sorted unit early='' late=''
    shift 2
    sorted=$(in_start_order "$(without "$all" "$second_starts") $second_starts" "$@" $second_starts) || return
    for unit in $sorted; do
        if [ -n "$late" ] || has "$second_starts" "$unit"; then late="$late $unit"; else early="$early $unit"; fi
    done
    run_jobs restart "$deadline" "$all" $early || return
    timeout 30 systemctl reset-failed -- $second_starts
    run_jobs restart "$deadline" "$all" $late
}

# run_jobs VERB DEADLINE ALL UNIT...: starts or restarts the units in order, and waits for the jobs of ALL.
# shellcheck disable=SC2086 # lists of names
run_jobs() {
    local verb="$1" deadline="$2" all="$3" sorted
    shift 3
    sorted=$(in_start_order "$all" "$@") || return
    enqueue_jobs "$verb" $sorted >&2
    await_jobs "$deadline" $all
}

# enqueue_jobs VERB UNIT...: asks systemd for all jobs in one command, so that a shared dependent restarts only once. If one of them
# can't start, systemd 262 refuses them all. Older versions go on with the others, which must not be restarted twice.
enqueue_jobs() {
    local verb="$1" complaint unit
    shift
    [ $# -gt 0 ] || return 0
    # Between two units, systemd works on the jobs that it already has. For a thousand, that takes minutes on a busy host.
    complaint=$(timeout 300 systemctl --no-block "$verb" -- "$@" 2>&1)
    case $complaint in
    *'Failed to enqueue jobs:'*) for unit; do timeout 60 systemctl --no-block "$verb" -- "$unit"; done ;;
    ?*) printf '%s\n' "$complaint" ;;
    esac
}

# await_jobs DEADLINE UNIT...: waits until none of the units has a job. systemctl itself wouldn't wait for the dependents.
await_jobs() {
    local deadline="$1"
    shift
    while clock && [ "$now" -lt "$deadline" ] && timeout 60 systemctl -P Job show -- "$@" | grep -q '[0-9]'; do sleep 0.1; done
    return 0
}

# say_stopped_dependents: somebody may have stopped these on purpose, so they get only a note.
say_stopped_dependents() {
    local stopped unit
    stopped=$(casualties inactive) || return
    for unit in $(names_of "$stopped"); do say stopped "$unit"; done
}

# say_starved: the unit of a colmena key keeps activating while it waits for its file, and only its dependents are wanted.
# shellcheck disable=SC2046,SC2086 # lists of names
say_starved() {
    local down needy unit
    [ -n "$unsupplied" ] || return 0
    down=$(with_instances "$unsupplied") && down=$(describe_uses $down) || return
    down=$(printf '%s\n' "$down" | grep -E ' (failed|skipped|activating) ')
    needy=$(dependents 'inactive|failed' $(names_of "$down")) || return
    down=$(wanted_beside '' "$down" && wanted_beside '' "$needy") || return
    for unit in $(names_of "$down"); do say starved "$unit"; done
}

# is_steady_already: mostly the activation has restarted the units, and has waited for them.
is_steady_already() {
    case $described in *' restarting '* | *' activating '*) return 1 ;; esac
    [ "$steady" = 1 ] && [ "$settle" -gt 0 ] && [ -z "$due$barred$waiting" ]
}

await_services() {
    # Without an activation's note every unit counts as changed, and systemd takes seconds to describe hundreds. Only a
    # comparison of units needs that, or a wait for longer than a service is recent.
    [ "$compares" = 1 ] || [ "$settle" -gt 10000 ] || scope=recent
    # A service says that it is ready, and often uses its password only then.
    [ -z "$due" ] || rest "$settle" >/dev/null
    await_recovery "$settle" >/dev/null
}

# say_outcomes: prints what has become of each due unit.
say_outcomes() {
    local unit before run after new name state
    [ -n "$due" ] || return 0
    # shellcheck disable=SC2046 # a list of names
    described=$(describe_uses $(names_of "$due"))
    printf '%s\n' "$due" | while read -r unit before run; do
        read -r _ after new <&3
        # An earlier try can have caused the state that this one has found.
        [ ! -e "$memo/restarted" ] || while read -r name state _; do
            [ "$name" != "$unit" ] || { before=$state && break; }
        done <"$memo/restarted"
        case "$before $after" in
        'skipped skipped') continue ;; # It has another condition, which has nothing to do with us.
        'inactive skipped') has "$uses" "$unit" || continue ;;
        *' skipped') has "$uses" "$unit" || { say stopped "$unit" && continue; } ;; # It may be meant to run only once.
        'ended ended') after='done' ;; # It is a job, and no daemon.
        esac
        # systemd can refuse a restart.
        case $after in active | reloading | restarting | done) [ "$run" = - ] || [ "$run" != "$new" ] || after=not-restarted ;; esac
        say restarted "$unit $before ${after:-unknown}"
    done 3<<END
$described
END
}

settle_secrets
