# Describes failed units, so that host/excuses.go can tell whether they have anything to do with a deploy.
# uses: jobs.sh notes.sh online.sh properties.sh say.sh

# explain_failures UNIT...: prints the facts that can excuse these units. A port scan can leave hundreds of transient ones, so those
# are only named.
explain_failures() {
    local unit
    for unit; do
        shift
        case $unit in */*) continue ;; esac # see containers.sh
        if is_transient "$unit" || serves_connection "$unit"; then say transient "$unit"; else set -- "$@" "$unit"; fi
    done
    say_failures "$@"
    for unit; do
        ! has_unit_file "$unit" || say has-file "$unit"
        case $unit in *-wait-online*.service) say_network "$unit" ;; esac
        case $unit in *.service) say_noted "$unit"; say_timers "$unit" ;; esac
    done
} 2>/dev/null

is_transient() { [ -e "/run/systemd/transient/$1" ]; }

say_failures() {
    say_properties failure LoadState,ActiveState,InvocationID,Type,Restart,InactiveExitTimestampMonotonic,TriggeredBy,WantedBy,RequiredBy,BoundBy,UpheldBy,Before "$@"
}

# say_noted UNIT: prints its state before the last activations.
say_noted() {
    local unit words word state
    grep -hsF -- "$1 " "$baseline_note" "$accepted_note" | while read -r unit words; do
        state=
        for word in $words; do
            case $word in ActiveState=* | SubState=* | InvocationID=*) state="$state $word" ;; esac
        done
        [ "$unit" != "$1" ] || say noted "$unit$state"
    done
}

# say_timers SERVICE: if it has a timer, this describes its triggers. It also prints "same-files SERVICE SYSTEM" for each recent system
# that defines it, its triggers and the services and mounts that it needs as the running system does.
say_timers() {
    local key value unit triggers='' needs='' files system
    while IFS='=' read -r key value; do
        case $key in
        TriggeredBy) triggers=$value ;;
        *) for unit in $value; do case $unit in *.service | *.mount) needs="$needs $unit" ;; esac done ;;
        esac
    done <<END
$(timeout 10 systemctl --property=TriggeredBy,Wants,Requires,Requisite,BindsTo show -- "$1")
END
    case $triggers in *.timer*) ;; *) return 0 ;; esac
    # shellcheck disable=SC2086 # a list of names
    say_properties trigger SubState,LastTriggerUSecMonotonic $triggers
    say_failures "$1" # a timer may have elapsed again since the first question
    ! has_changed_secret "$1" || say changed-secret "$1"
    files=$(configuration /run/current-system "$1 $triggers $needs")
    for system in $(recent_systems); do
        [ "$files" != "$(configuration "$system" "$1 $triggers $needs")" ] || say same-files "$1 $system"
    done
}
