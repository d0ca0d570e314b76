# Gives late secrets their owners, restarts the units that still use an old secret, starts those that have waited for
# one, waits until services are steady, and reads the host on its way to $toplevel. It prints each of these units as
# "restarted UNIT BEFORE AFTER", and those that should use a changed secret and can't run as "absent UNIT", or
# as "stopped UNIT" if somebody has stopped them, or a dependent's condition.
# $seen_failed has the units that the deployer has seen failed, one a line. "broken UNIT" is one of them that had not failed
# before the first restart. $steady is 1 if an activation has just found all services steady.

# has LIST WORD: whether the list has this word.
has() { case " $1 " in *" $2 "*) ;; *) return 1 ;; esac; }

# is_outdated UNIT RUN: whether that start of the unit had not got its present secret.
is_outdated() { has "$barred" "$1" || has "$old" "$1,$2"; }

# ran_at_change RUN: whether that start of a unit precedes the last change of the secrets.
ran_at_change() { grep -qsxF -e "$1" "$memo/running"; }

# is_due UNIT STATE RUN: whether we have yet to see the unit work with its present secret. An inactive one stays down, unless an earlier
# try of ours has left it so, or the boot could not start it. A finished job that nothing wants reads its secret when it runs next.
is_due() {
    case $2 in
    skipped) ;;
    absent) return 1 ;;
    inactive | deactivating) has "$tried" "$1" || { [ "$3" = - ] && has "$uses" "$1" && is_wanted "$1"; } ;;
    failed | restarting) has "$uses $tried" "$1" ;;
    activating) has "$tried" "$1" || is_outdated "$1" "$3" ;;
    done | ended)
        [ "$2" = ended ] && has "$tried" "$1" && return # a daemon that has quit
        is_outdated "$1" "$3" && is_wanted "$1"
        ;;
    *) is_outdated "$1" "$3" ;;
    esac
}

# related PROPERTIES UNIT...: prints the units that these properties name. systemctl quotes a name with a backslash.
related() {
    properties=$1
    shift
    named=$(timeout 30 systemctl -P "$properties" show -- "$@") || {
        echo "systemd does not name the dependencies of $*" >&2
        return 1
    }
    case $named in
    *\\*) printf '%s\n' "$named" | sed 's/"//g; s/\\\\/\\/g' ;;
    *) printf '%s\n' "$named" ;;
    esac
}

# dependents STATES UNIT...: prints "UNIT STATE -" for those that systemd stops with these, also by way of others. It passes only
# through units whose state matches the pattern STATES.
dependents() {
    pattern=$1
    shift
    known=$*
    while [ $# -gt 0 ]; do
        needy=$(related RequiredBy,RequisiteOf,BoundBy,ConsistsOf,PropagatesStopTo "$@") || return
        set --
        for unit in $needy; do
            # Every service requires these targets, and nobody can start the other kinds.
            case $unit in sysinit.target | basic.target | *.scope | *.slice | *.device) continue ;; esac
            has "$known" "$unit" || { known="$known $unit" && set -- "$@" "$unit"; }
        done
        [ $# -gt 0 ] || break
        needy=$(describe_uses "$@") || return
        printf '%s\n' "$needy" | grep -E " ($pattern)" | sed 's/[^ ]*$/-/'
        # shellcheck disable=SC2046 # a list of names
        set -- $(names_of "$needy" "$pattern")
    done
}

# names_of LINES [STATES]: prints the units of lines "UNIT STATE RUN", or those whose state matches the pattern.
names_of() { [ -z "$1" ] || printf '%s\n' "$1" | sed -nE "/ (${2:-.})/s/ .*//p"; }

# is_wanted UNIT: whether an active unit pulls it in; ends the shell if systemd doesn't say. multi-user.target counts in any
# state, because a unit that fails can take it down.
is_wanted() {
    wishes=$(related WantedBy,RequiredBy,BoundBy,UpheldBy "$1") || exit
    # shellcheck disable=SC2086 # a list of names
    wishes=$(describe_uses $wishes) || exit
    printf '%s\n' "$1 " "$wishes" | grep -qE "^multi-user[.]target | ($runs)"
}

# wanted_beside LINES MORE: prints the lines of MORE whose units are wanted, and not among those of LINES.
wanted_beside() {
    listed=$(names_of "$1" | tr '\n' ' ')
    [ -z "$2" ] || printf '%s\n' "$2" | while read -r unit rest; do
        has "$listed" "$unit" || ! is_wanted "$unit" || printf '%s %s\n' "$unit" "$rest"
    done
}

# wanted_dependents LINES: prints the wanted dependents of these units that run or are skipped, or that are down with one of
# them. A failed restart leaves the first kind down, and a good one doesn't start the second.
wanted_dependents() {
    # shellcheck disable=SC2046 # lists of names
    needy=$(dependents "$runs|skipped" $(names_of "$1") && dependents inactive $(names_of "$1" 'failed|skipped|inactive')) || return
    wanted_beside "$1" "$needy"
}

# casualties STATE: prints the wanted dependents in this state, if a failed deploy has left unproven secrets. That deploy may have
# brought them down, and its notes are gone. A secret outside our folder can start them before we have looked.
casualties() {
    { [ -e "$secrets_folder/.unproven" ] || [ -n "$(placed_outside)" ]; } && [ ! -e "$memo/again" ] || return 0
    # shellcheck disable=SC2086 # a list of names
    needy=$(dependents "$runs|failed|$1" $uses) || return
    wanted_beside "$due" "$(printf '%s\n' "$needy" | grep " $1 ")"
}

# left_behind: prints "UNIT STATE RUN" for the wanted dependents that run since before the change, although their unit has started
# since, as in a switch. systemd passes on only a restart.
left_behind() {
    [ -e "$memo/running" ] || return 0
    listed=${due:+$(names_of "$due" | tr '\n' ' ')}
    set --
    for unit in $(names_of "$all" "$runs|done|ended"); do
        ! has "$uses" "$unit" || has "$listed" "$unit" || set -- "$@" "$unit"
    done
    # shellcheck disable=SC2046 # a list of names
    needy=$(dependents "$runs" "$@") && needy=$(describe_uses $(names_of "$needy")) || return
    [ -z "$needy" ] || printf '%s\n' "$needy" | while read -r unit state run; do
        has "$listed" "$unit" || ! ran_at_change "$run" || ! is_wanted "$unit" || printf '%s %s %s\n' "$unit" "$state" "$run"
    done
}

# waiting_units: prints the services that wait for secrets; see nix/secrets.nix. Of a template, systemd lists an instance with the
# target's name, and this prints the loaded instances.
waiting_units() {
    listed=$(related Wants deploy-ssh-secrets.target) || return
    for unit in $listed; do
        case $unit in
        *@deploy-ssh-secrets.service)
            loaded=$(list_units) || return
            printf '%s\n' "$loaded" | while read -r instance _; do
                case $instance in "${unit%%@*}"@*.service) printf '%s\n' "$instance" ;; esac
            done
            ;;
        *) printf '%s\n' "$unit" ;;
        esac
    done
}

# idle_triggers: prints the wanted sockets, paths and timers that are down with a due service. systemd gives up on one whose
# service doesn't start. A stopped socket counts as failed, because it can't start once we have started its service.
idle_triggers() {
    down=$(names_of "$due" 'skipped|failed')
    [ -n "$down" ] || return 0
    # shellcheck disable=SC2086 # lists of names
    triggers=$(related TriggeredBy $down) && triggers=$(describe_uses $triggers) || return
    wanted_beside "$due" "$(printf '%s\n' "$triggers" | sed -nE 's/[.]socket inactive /.socket failed /; / (failed|inactive) /p')"
}

# enqueue_jobs UNIT...: asks systemd to $verb the units in one command, so that a shared dependent restarts only once. If one of them
# can't start, systemd 262 refuses them all. Older versions go on with the others, which must not be restarted twice.
enqueue_jobs() {
    complaint=$(timeout 60 systemctl --no-block "$verb" -- "$@" 2>&1)
    case $complaint in
    *'Failed to enqueue jobs:'*) for unit; do timeout 60 systemctl --no-block "$verb" -- "$unit"; done ;;
    ?*) printf '%s\n' "$complaint" ;;
    esac
}

# run_jobs VERB UNIT...: has systemd do that, and waits until no unit of $names has a job, or until $last. systemctl itself
# wouldn't wait for the dependents.
run_jobs() {
    verb=$1
    shift
    [ $# = 0 ] || enqueue_jobs "$@" >&2
    # shellcheck disable=SC2086 # a list of names
    while clock && [ "$now" -lt "$last" ] && timeout 30 systemctl -P Job show -- $names | grep -q '[0-9]'; do sleep 0.1; done
}

runs='active|activating|reloading|restarting'
# uses are units with a changed secret, old those of them, each as UNIT,RUN, that run since before the change, barred those that
# could not read it, and tried those that we have restarted, but for finished jobs.
uses='' old='' barred='' tried='' notes=./.old/units memo=$secrets_folder/.old
if [ -e "$secrets_folder" ]; then
    enter there && one_at_a_time || exit
    if [ -e ./.old/again ]; then
        notes=./.old/again # The old secrets are back, and so are their owners.
    else
        late=
        while read -r name owner group mode _ _ file units; do
            if [ -z "$name" ] || [ ! -f "$file" ]; then
                continue
            elif ! resolve; then
                late=1
            elif ! has_permissions "$file" "$owner" "$group" "$mode"; then
                # In a user's folder the file can become a link at any time, and chmod would follow that.
                if is_outside "$file"; then chown -h "$owner:$group" "$file"; else own "$file"; fi || exit
                barred="$barred $units" uses="$uses $units"
            fi
        done <<END
$secrets
END
        [ -n "$late" ] || [ ! -e ./.late ] || rm -f ./.late
    fi
    [ ! -e "$notes" ] || while read -r unit run; do
        uses="$uses $unit" old="$old $unit,$run"
    done <"$notes"
    [ ! -e ./.old/restarted ] || tried=$(sed -E '/ (done|ended) /d; s/ .*//' ./.old/restarted | tr '\n' ' ')
fi
waiting=
[ ! -e /etc/systemd/system/deploy-ssh-secrets.target ] || waiting=$(waiting_units) || exit

# shellcheck disable=SC2046,SC2086 # lists of names
all=$(describe_uses $(printf '%s\n' $uses $waiting $tried | sort -u)) || exit
due=$([ -z "$all" ] || printf '%s\n' "$all" | while read -r unit state run; do
    is_due "$unit" "$state" "$run" || continue
    # Another restart would begin a slow start anew, so we only wait for it.
    [ "$state" != activating ] || is_outdated "$unit" "$run" || ran_at_change "$run" || state=starting run=-
    printf '%s %s %s\n' "$unit" "$state" "$run"
done) || exit
[ -z "$all" ] || printf '%s\n' "$all" | while read -r unit state run; do
    has "$uses" "$unit" || continue
    case $state in
    absent) say absent "$unit" ;;
    inactive) is_due "$unit" "$state" "$run" || ! is_wanted "$unit" || say stopped "$unit" ;;
    esac
done || exit
needy=$(left_behind) || exit
due=$due${due:+${needy:+$newline}}$needy
needy=$(casualties failed) || exit
due=$due${due:+${needy:+$newline}}$needy
needy=$(idle_triggers) || exit
for unit in $(names_of "$needy" inactive); do say stopped "$unit"; done
needy=${needy:+$(printf '%s\n' "$needy" | grep ' failed ')}
due=$due${needy:+$newline$needy}
if [ -e "$memo/failed" ]; then
    printf '%s\n' "$seen_failed" | grep -vxF -e '' -f "$memo/failed" | while read -r unit; do say broken "$unit"; done
    # A unit that has been repaired once has no old failure any more.
    seen_failed=$(printf '%s\n' "$seen_failed" | grep -xF -f "$memo/failed")
    printf '%s\n' "$seen_failed" >"$memo/failed" || exit
fi
# shellcheck disable=SC2046,SC2086 # lists of names
if [ -n "$due" ]; then
    stale=$(names_of "$due" "$runs|deactivating|failed|skipped|done|ended") failing=$(names_of "$due" failed)
    needy=$(wanted_dependents "$due") || exit
    due=$due${needy:+$newline$needy}
    names=$(names_of "$due")
    if [ -d "$memo" ]; then
        printf '%s\n' "$seen_failed" >"$memo/failed" && printf '%s\n' "$due" >>"$memo/restarted" || exit
    fi
    # Tries with a bad secret may have used up the starts that systemd allows.
    [ -z "$failing" ] || timeout 30 systemctl reset-failed -- $failing
    clock
    last=$((now + 300))
    # systemd restarts their dependents itself, once and in the right order. It starts no socket whose service runs.
    run_jobs restart $(printf '%s\n' $stale | grep '[.]socket$') $(printf '%s\n' $stale | grep -v '[.]socket$')
    all=$(describe_uses $names) || exit
    run_jobs start $(names_of "$all" inactive) $(names_of "$needy" skipped)
fi
# Somebody may have stopped these on purpose, so they get only a note.
needy=$(casualties inactive) || exit
for unit in $(names_of "$needy"); do say stopped "$unit"; done
release
exec 9>&-
# Mostly the activation has restarted the units already, and has waited for them.
case $all in *' restarting '* | *' activating '*) steady=0 ;; esac
if [ "$steady" = 1 ] && [ "$settle" -gt 0 ] && [ -z "$due$barred$waiting" ]; then
    observe "$toplevel"
    exit
fi
# Without an activation's note every unit counts as changed, and systemd takes seconds to describe hundreds. Only a
# comparison of units needs that, or a wait for longer than a service is recent.
[ "$compares" = 1 ] || [ "$settle" -gt 10000 ] || scope=recent
# A service says that it is ready, and often uses its password only then.
[ -z "$due" ] || rest "$settle" >/dev/null
await_steady "$settle" >/dev/null
[ -z "$due" ] || printf '%s\n' "$due" | while read -r unit before run; do
    read -r _ after new <<END
$(describe_uses "$unit")
END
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
done
units
observe "$toplevel"
