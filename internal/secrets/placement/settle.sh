# Restarts and starts the units that it is told to, waits until services are steady, and reads the host. From the first restart on it
# needs no connection. See restarts.Plan for its inputs, and restarts.Aftermath for what it prints.
# uses: folder.sh graph.sh instances.sh late.sh owners.sh outside.sh states.sh remote/command/turn.sh probe/guests.sh probe/nginx.sh
# uses: probe/say.sh probe/clock.sh probe/secrets.sh probe/observe.sh probe/units.sh probe/steady.sh probe/secondstart.sh probe/noteinputs.sh
# input: secrets_folder secrets - see probe/secrets.sh
# input: toplevel - the wanted system
# input: settle - how many milliseconds a service must run that says nothing about itself
# input: compares - 1 if the deployer compares the units that don't run
# input: due dependents - a line "UNIT STATE RUN" for each
# input: guarded failed_before - units, one a line
# input: first_reset first_restart second_reset second_restart start_if_inactive start_anyway to_follow reported - lists of units
# input: awaits_services - 1 or 0
# input: unsupplied - the units that need a secret which stays missing
# input: timer - the script that puts the restarts under the guard, or nothing; see restarts.sh in package guard
# global: due - emptied by start_timer after a rollback
# global: scope - for await_steady and units

memo=$secrets_folder/.old

# shellcheck disable=SC2086 # lists of names
settle_secrets() {
    local dependent_facts=''
    if [ -e "$secrets_folder" ]; then
        enter there && one_at_a_time || return
        [ -e "$memo/again" ] || give_to_owners || return # Old secrets come back with their owners.
    fi
    start_timer && write_notes || return
    if [ -n "$due" ]; then
        note_guests /run/deploy-ssh/restart.scopes
        restart_units || return
        drop_needless_note /run/deploy-ssh/restart.scopes
        unit_clock && amend_inputs "$at"
    fi
    # Over a lost connection, the first output ends this script, and the guard's time begins. So these facts wait for the services.
    [ -z "$to_follow" ] || dependent_facts=$(say_graph restarted $to_follow) || return
    release "$secrets"
    exec 9>&- # ends one_at_a_time

    if [ "$awaits_services" = 1 ]; then
        await_services
        [ -z "$due" ] || say_guests /run/deploy-ssh/restart.scopes
        [ -z "$due" ] || { find_nginx && [ -z "$nginx_services" ]; } || say journal-news yes # a restarted unit may have reloaded it
        say_states steady $reported
        units
    fi
    [ -z "$dependent_facts" ] || printf '%s\n' "$dependent_facts"
    say_instances unsupplied $unsupplied && say_graph lacking $instances || return
    observe "$toplevel"
}

give_to_owners() {
    each_late_secret give_to_owner || return
    [ -n "$lacks_accounts" ] || [ ! -e ./.late ] || rm -f ./.late
    return 0
}

# give_to_owner FILE OWNER GROUP MODE: in a user's folder the file can become a link at any time, and chmod would follow that.
give_to_owner() { if is_outside "$1"; then chown -h "$2:$3" "$1"; else own "$@"; fi; }

# start_timer: the time for the test login begins when this script ends, also if a restart has cut its connection. After the
# timer's rollback, nothing is due.
start_timer() {
    [ -n "$timer" ] || return 0
    trap '(set -- 0 "" && eval "$timer") 2>/dev/null' EXIT
    trap 'exit 1' HUP PIPE TERM
    (set -- 600 "$guarded" && eval "$timer") && return
    [ $? = 76 ] || return
    due=''
    say restarts-undone yes
}

# write_notes: they are for the next try, so they precede the restarts.
write_notes() {
    if [ -n "$due" ] && [ -d "$memo" ]; then
        printf '%s\n' "$failed_before" >"$memo/failed" && printf '%s\n' "$due" ${dependents:+"$dependents"} >>"$memo/restarted"
    elif [ -e "$memo/failed" ]; then
        printf '%s\n' "$failed_before" >"$memo/failed" || :
    fi
}

# shellcheck disable=SC2086 # lists of names
restart_units() {
    local deadline
    clock
    deadline=$((now + 300))
    restart_round $deadline "$first_reset" $first_restart
    [ -z "$second_restart" ] || restart_round $deadline "$second_reset" $second_restart
    start_inactive_units $deadline
}

# restart_round DEADLINE RESET UNIT...
# shellcheck disable=SC2086 # lists of names
restart_round() {
    local deadline="$1" reset="$2"
    shift 2
    [ -z "$reset" ] || timeout 30 systemctl reset-failed -- $reset
    enqueue_jobs restart "$@" >&2
    await_jobs "$deadline" $start_if_inactive
}

# start_inactive_units DEADLINE
# shellcheck disable=SC2086 # lists of names
start_inactive_units() {
    local deadline="$1" lines unit state down=''
    lines=$(describe_uses $start_if_inactive) || return
    while read -r unit state _; do
        if [ "$state" = inactive ] || has "$start_anyway" "$unit"; then down="$down $unit"; fi
    done <<END
$lines
END
    enqueue_jobs start $down >&2
    await_jobs "$deadline" $start_if_inactive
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

await_services() {
    # Without an activation's note every unit counts as changed, and systemd takes seconds to describe hundreds. Only a
    # comparison of units needs that, or a wait for longer than a service is recent.
    [ "$compares" = 1 ] || [ "$settle" -gt 10000 ] || scope=recent
    # A service says that it is ready, and often uses its password only then.
    [ -z "$due" ] || rest "$settle" >/dev/null
    await_recovery "$settle" >/dev/null
}

settle_secrets
