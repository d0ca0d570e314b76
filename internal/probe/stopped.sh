# Describes the services that are down without a failure, for host/stopped.go.
# uses: journal.sh notes.sh properties.sh say.sh

# say_inactive: describes the inactive services that have been active, and then the targets that may want them. Most of systemd's
# own services are jobs of the boot, so they cost no question.
# shellcheck disable=SC2086 # lists of names
say_inactive() {
    local unit load active services='' targets='' described line
    while read -r unit load active _; do
        case $load,$active,$unit in
        loaded,*.target) targets="$targets $unit" ;;
        *,systemd-*) ;;
        loaded,inactive,*.service) services="$services $unit" ;;
        esac
    done <<END
$(exec timeout 10 systemctl --all --type=service,target --plain --no-legend --no-pager --full list-units 2>/dev/null)
END
    described=$(say_properties inactive "LoadState,FragmentPath,ActiveState,Job,TriggeredBy,WantedBy,RequiredBy,BusName,ConflictedBy,Type,\
RemainAfterExit,ConditionResult,ConditionTimestampMonotonic,ActiveExitTimestampMonotonic,ExecMainStartTimestampMonotonic,\
ExecMainExitTimestampMonotonic" $services | grep ' ActiveExitTimestampMonotonic=[1-9]') || return 0
    # Other readings print at the same time, so each line gets a write of its own.
    printf '%s\n' "$described" | while read -r line; do printf '%s\n' "$line"; done
    say_properties target Names,WantedBy,RequiredBy $targets
}

# say_stops: names the services that ran before the activation, were told to stop, and don't run now, and describes them and their
# sockets. systemd unloads such a service if nothing wants it, so only the journal can tell it from one that has ended by itself.
say_stops() {
    local unit state stopped
    set --
    while read -r unit state; do
        case $unit in
        user@* | user-runtime-dir@* | deploy-ssh-*-test.service | deploy-ssh-*-boot.service | deploy-ssh-*-back.service) continue ;;
        *.service) ;;
        *) continue ;;
        esac
        case $state in *ActiveState=activ*) ;; *) continue ;; esac
        [ ! -L "/run/systemd/units/invocation:$unit" ] || continue
        for state in $state; do
            case $state in InvocationID=*) set -- "$@" "INVOCATION_ID=${state#*=}" ;; esac
        done
    done <"$baseline_note"
    [ $# != 0 ] || return 0
    stopped=$(logged_units 1440 "$stop_message" "$@" | sort -u)
    set --
    for unit in $stopped; do
        say told-to-stop "$unit"
        set -- "$@" "$unit" "${unit%.service}.socket"
    done
    say_properties unit-file LoadState,FragmentPath "$@"
}
