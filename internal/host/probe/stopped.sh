# Finds the services that are down without a failure. A running service has a link, so only one without it costs a question.
# uses: journal.sh notes.sh say.sh
# global: reached_targets down_services - set by find_down_services

# find_down_services UNIT...: collects the services that don't run, among these units and all that their targets pull in. Most of
# systemd's own services are jobs of the boot.
find_down_services() {
    local unit file key names
    for unit; do
        unit=${unit##*/}
        file=/etc/systemd/system/$unit
        case " $reached_targets $down_services " in *" $unit "*) continue ;; esac
        case $unit in
        systemd-* | *@.service) ;;
        *.service) [ -L "/run/systemd/units/invocation:$unit" ] || ! may_stay_active "$unit" || down_services="$down_services $unit" ;;
        *.target)
            reached_targets="$reached_targets $unit"
            find_down_services "$file".wants/* "$file".requires/*
            # shellcheck disable=SC2086 # a list of names
            [ ! -r "$file" ] || while IFS='=' read -r key names; do
                case $key in Wants | Requires) find_down_services $names ;; esac
            done <"$file"
            ;;
        esac
    done
}

# may_stay_active SERVICE: whether the system defines it, and not as a job.
may_stay_active() {
    local file="/etc/systemd/system/$1" line is_job=no
    [ -e "$file" ] || file=${file%%@*}@.service
    [ -f "$file" ] && [ -r "$file" ] || return 1
    while read -r line || [ -n "$line" ]; do
        case $line in RemainAfterExit=[ty1]*) return 0 ;; Type=oneshot) is_job=yes ;; esac
    done <"$file"
    [ $is_job = no ]
}

# say_stopped: describes the wanted services that have run and are inactive now; verdict.StoppedByHand judges them. It leaves out those
# that the bus starts on demand, and those that another unit replaces, as a display manager does with a getty.
say_stopped() {
    reached_targets='' down_services=''
    find_down_services default.target multi-user.target
    [ -n "$down_services" ] || return 0
    # shellcheck disable=SC2086 # a list of names
    timeout 10 systemctl --property="Id,LoadState,ActiveState,Job,TriggeredBy,BusName,ConflictedBy,Type,RemainAfterExit,ConditionResult,\
ConditionTimestampMonotonic,ActiveExitTimestampMonotonic,ExecMainStartTimestampMonotonic,ExecMainExitTimestampMonotonic" show -- $down_services 2>/dev/null |
        awk -v RS= '
            { $1 = $1 }
            /ActiveState=inactive/ && /ActiveExitTimestampMonotonic=[1-9]/ && !/(BusName|ConflictedBy)=[^ ]/ && match(" " $0, / Id=[^ ]+/) {
                print "stopped", substr($0, RSTART + 3, RLENGTH - 4), $0
                fflush() # other readings print at the same time
            }'
}

# say_interrupted: prints the services that ran before the activation, were told to stop, and don't run now. systemd unloads such a
# service if nothing wants it, so only the journal can tell it from one that has ended by itself.
say_interrupted() {
    local unit state
    set --
    while read -r unit state; do
        case $unit in user@* | user-runtime-dir@*) continue ;; *.service) ;; *) continue ;; esac
        case $state in *ActiveState=activ*) ;; *) continue ;; esac
        [ ! -L "/run/systemd/units/invocation:$unit" ] || continue
        [ -e "/etc/systemd/system/$unit" ] || [ -e "/etc/systemd/system/${unit%%@*}@.service" ] || continue
        [ ! -e "/etc/systemd/system/${unit%.service}.socket" ] || continue # its next client starts it
        for state in $state; do
            case $state in InvocationID=*) set -- "$@" "INVOCATION_ID=${state#*=}" ;; esac
        done
    done <"$baseline_note"
    [ $# = 0 ] || for unit in $(logged_units 1440 "$stop_message" "$@" | sort -u); do say interrupted "$unit"; done
}
