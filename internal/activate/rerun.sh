# Runs the services again that have failed since an activation that has not ended well. A switch clears their failure, but starts only
# what targets want. So the next deploy would succeed without a second try of, say, the order of a certificate.
#
# uses: probe/containers.sh probe/failures.sh probe/jobs.sh probe/notes.sh probe/steady.sh
# uses: probe/say.sh probe/systems.sh probe/users.sh
# input: toplevel - the system
# input: rollback - 1 in a rollback, which doesn't answer for the system that it leaves
# input: blameless - the failed units that count against no deploy; see host.Units.Blameless
# global: is_retry - yes if the host ran the system already
# global: unsettled unsettled_at - those services, and when note_unsettled found them, by unit_clock
unsettled=

# note_unsettled: finds them, after baseline and before the switch. Failures that count against no deploy are left out.
note_unsettled() {
    local last_good unit
    [ "$rollback" != 1 ] && [ -z "$unsettled" ] || return 0
    read -r last_good _ <"$baseline_note"
    [ "$last_good" != "$toplevel" ] && list_failed || return 0
    unit_clock
    unsettled_at=$at is_retry=no
    ! leads_to /run/current-system "$toplevel" || is_retry=yes
    for unit in $failed_list; do
        case $unit in user@* | user-runtime-dir@*) continue ;; *.service) ;; *) continue ;; esac
        ! grep -qxF -- "$unit" "$baseline_note" || continue
        case $unit in [!~]*/*) ! is_same_container "${unit%/*}" "$last_good" || continue ;; esac
        is_blameless "$unit" "$last_good" || unsettled="$unsettled $unit"
    done
}

# is_blameless UNIT LAST_GOOD: looks up the deployer's answer. Secrets are placed after the probe that gave it.
is_blameless() {
    case $newline$blameless$newline in
    *"$newline$1$newline"*) ;;
    *"$newline$1 $2$newline"*) ! has_changed_secret "$1" 2>/dev/null ;;
    *) false ;;
    esac
}

# needs_another_run SERVICE: whether the switch has not started it, although an active unit of the new system wants it. A timer counts
# only if a deploy has seen the job fail, because a nightly job may do harm at another hour.
needs_another_run() {
    local started by=WantedBy,RequiredBy,BoundBy
    [ "$(timeout 10 systemctl -P ActiveState show -- "$1")" = inactive ] && [ -n "$(definition "$toplevel" "$1")" ] || return 1
    started=$(timeout 10 systemctl -P InactiveExitTimestampMonotonic show -- "$1")
    [ $((${started:-0} / 1000)) -le "$unsettled_at" ] || return 1
    if grep -qsxF -- "$1" /run/deploy-ssh/*/left-failed; then by=$by,TriggeredBy; fi
    # shellcheck disable=SC2046 # a list of names
    set -- $(timeout 10 systemctl -P $by show -- "$1")
    [ $# != 0 ] && timeout 10 systemctl -q is-active -- "$@"
}

# await_running_job SERVICE: waits for a job that its timer has started again since it failed a deploy. If that run fails too, it may
# have begun before the switch, so the job gets another.
await_running_job() {
    grep -qsxF -- "$1" /run/deploy-ssh/*/left-failed || return 0
    case $(timeout 10 systemctl -P TriggeredBy show -- "$1") in *.timer) ;; *) return 0 ;; esac
    case $(timeout 10 systemctl -P SubState show -- "$1") in start | running) ;; *) return 0 ;; esac
    printf 'deploy-ssh: waiting for %s, because it failed in an earlier deploy\n' "$1"
    timeout 90 systemctl --wait start -- "$1" </dev/null
    [ $? != 1 ] || timeout 90 systemctl --wait start -- "$1" </dev/null
}

# rerun_inside CONTAINER SERVICE: a switch that finds no change in a container starts nothing there.
rerun_inside() {
    timeout 10 systemctl --machine="$1" -q is-failed -- "$2" || return 0
    printf 'deploy-ssh: starting %s/%s, because it failed in an earlier deploy\n' "$1" "$2"
    timeout 10 systemctl --machine="$1" reset-failed -- "$2"
    timeout 90 systemctl --machine="$1" start -- "$2" </dev/null
}

# rerun_unsettled: the reading after the activation judges the result. A job that takes longer than this waits goes on by itself.
rerun_unsettled() {
    local unit
    for unit in $unsettled; do
        case $unit in '~'*) each_lingering start_again "$unit" "$is_retry"; continue ;; esac
        case $unit in */*) rerun_inside "${unit%/*}" "${unit#*/}"; continue ;; esac
        await_running_job "$unit"
        needs_another_run "$unit" || continue
        printf 'deploy-ssh: starting %s, because it failed in an earlier deploy\n' "$unit"
        timeout 90 systemctl start -- "$unit" </dev/null
    done
}
