# Finds out whether failed units may have nothing to do with a deploy. verdict.Blame has the rule.
# uses: say.sh systems.sh notes.sh online.sh
# global: asked_socket socket_accepts - the last answer of serves_connection

# explain_failures UNIT...: prints the facts that can excuse these units.
explain_failures() {
    local unit others=''
    for unit; do
        case $unit in */*) continue ;; esac # see containers.sh
        if serves_connection "$unit" || is_transient "$unit"; then
            say transient "$unit"
        elif is_earlier_job "$unit"; then
            say earlier-job "$unit"
        elif waits_for_network "$unit"; then
            explain_network_wait "$unit"
        else
            others="$others $unit"
        fi
    done
    # shellcheck disable=SC2086 # a list of names
    [ -z "$others" ] || timer_jobs $others
} 2>/dev/null

# serves_connection UNIT: whether a socket with Accept=yes has started it for one connection, which a restart would cut. systemd
# numbers such instances. A port scan can leave hundreds, so this remembers its last answer.
serves_connection() {
    case $1 in *@[0-9]*.service) ;; *) return 1 ;; esac
    if [ "${asked_socket:-}" != "${1%%@*}.socket" ]; then
        asked_socket=${1%%@*}.socket
        socket_accepts=$(timeout 10 systemctl -P Accept show -- "$asked_socket")
    fi
    [ "$socket_accepts" = yes ]
}

# is_transient UNIT: whether a program has made the unit at run time. Only such a unit can vanish after it has failed.
is_transient() {
    [ ! -e "/run/systemd/transient/$1" ] || return 0
    [ ! -e "/etc/systemd/system/$1" ] || return 1
    [ "$(timeout 10 systemctl -P LoadState,ActiveState show -- "$1" | sort | tr '\n' ' ')" = 'inactive not-found ' ]
}

# is_earlier_job UNIT: whether the unit's last run is a job that was under way before the activation. A job is a oneshot,
# or a service that nothing wants and that a timer will start again.
is_earlier_job() {
    local key value run='' type='' triggers='' wanted_by='' noted
    while IFS='=' read -r key value; do
        case $key in
        InvocationID) run=$value ;;
        Type) type=$value ;;
        TriggeredBy) triggers=$value ;;
        *) wanted_by=$wanted_by$value ;;
        esac
    done <<END
$(timeout 10 systemctl --property=InvocationID,Type,TriggeredBy,WantedBy,RequiredBy,BoundBy,UpheldBy show -- "$1")
END
    [ -n "$run" ] || return 1
    noted=$(grep -hsF " InvocationID=$run" "$baseline_note" "$accepted_note")
    case "$type $noted" in
    oneshot*' ActiveState=activating'*) return 0 ;;
    *' SubState=running'*) [ -z "$wanted_by" ] || return 1 ;;
    *) return 1 ;;
    esac
    case $triggers in *.timer) ;; *) return 1 ;; esac
    # shellcheck disable=SC2086 # a list of names
    [ "$(timeout 10 systemctl -P SubState show -- $triggers | sort -u | tr -d '\n')" = waiting ]
}

# definition SYSTEM UNIT: everything that a system's files say about a unit.
definition() {
    set -- "$1/etc/systemd/system" "$2" "${2%%@*}@.${2##*.}"
    cat "$1/$2" "$1/$2.d"/*.conf "$1/$3" "$1/$3.d"/*.conf 2>/dev/null
}

# configuration SYSTEM UNITS: prints the definitions of the units, and the system's files in /etc that they name, such as an EnvironmentFile.
configuration() {
    local unit text file
    text=$(for unit in $2; do definition "$1" "$unit"; done)
    printf '%s\n' "$text"
    for file in $(printf '%s\n' "$text" | grep -oE 'etc/[[:alnum:]_./@+-]+'); do
        [ ! -f "$1/$file" ] || cat "$1/$file"
    done
}

# started_by_timer is an awk program. It reads the properties of a service's triggers, and succeeds if all are timers, and one that
# will elapse again has started the service at START. systemd notes when a timer queues the job (timer_enter_running in timer.c), and
# systemctl prints that as a span of time.
started_by_timer='
BEGIN { RS = ""; FS = "\n"; n = split("us 0.000001 ms 0.001 s 1 min 60 h 3600 d 86400 w 604800 month 2629800 y 31557600", word, " ")
    for (i = 1; i < n; i += 2) seconds[word[i]] = word[i + 1] }
!/(^|\n)Id=[^\n]*[.]timer(\n|$)/ { other = 1 }
/(^|\n)SubState=(waiting|running)(\n|$)/ && match($0, /LastTriggerUSecMonotonic=[^\n]*/) {
    late = ENVIRON["START"] / 1000000
    for (i = split(substr($0, RSTART + 25, RLENGTH - 25), word, " "); i > 0; i--) {
        name = word[i]; sub(/^[0-9.]+/, "", name)
        late -= word[i] * seconds[name]
    }
    if (late > -1 && late < 5) found = 1
}
END { exit other || !found }'

# has_changed_secret UNIT: whether a changed secret names the unit or, while any secret changes, its files name one.
has_changed_secret() {
    [ -d /run/deploy-ssh-secrets/.old ] || return 1
    cut -d ' ' -f 1 /run/deploy-ssh-secrets/.old/units | grep -qxF -- "$1" || definition /run/current-system "$1" | grep -qF /run/deploy-ssh-secrets/
}

# timer_jobs UNIT...: finds the services among these that only timers start, and whose secrets have not changed. It prints
# "timer-job UNIT SYSTEM" for each recent system that defines one, its timers and the services that it needs as the running system does.
timer_jobs() (
    systems=
    for job in "$@"; do
        case $job in *.service) ;; *) continue ;; esac
        timers='' needs='' start=0
        while IFS='=' read -r key value; do
            case $key in
            TriggeredBy) timers=$value ;;
            InactiveExitTimestampMonotonic) start=$value ;;
            Wants | Requires | Requisite | BindsTo) for unit in $value; do case $unit in *.service | *.mount) needs="$needs $unit" ;; esac done ;;
            *) [ -z "$value" ] || continue 2 ;;
            esac
        done <<END
$(timeout 10 systemctl --property=TriggeredBy,InactiveExitTimestampMonotonic,Wants,Requires,Requisite,BindsTo,WantedBy,RequiredBy,BoundBy,UpheldBy show -- "$job")
END
        [ -n "$timers" ] || continue
        ! has_changed_secret "$job" || continue
        # shellcheck disable=SC2086 # a list of names
        triggers=$(timeout 10 systemctl --property=Id,SubState,LastTriggerUSecMonotonic show -- $timers)
        if ! printf '%s\n' "$triggers" | START=$start awk "$started_by_timer"; then
            # The timer may have elapsed again between the two questions.
            start=$(timeout 10 systemctl --property=InactiveExitTimestampMonotonic show -- "$job")
            printf '%s\n' "$triggers" | START=${start#*=} awk "$started_by_timer" || continue
        fi
        [ -n "$systems" ] || systems=$(recent_systems)
        defined=$(configuration /run/current-system "$job $timers $needs")
        for system in $systems; do
            [ "$defined" != "$(configuration "$system" "$job $timers $needs")" ] || say timer-job "$job $system"
        done
    done
) 2>/dev/null

# recent_systems: prints those that the host may have run before a deploy that is under way.
recent_systems() {
    {
        for note in "$baseline_note" "$accepted_note" "$reboot_note"; do
            read -r system _ <"$note" && printf '%s\n' "$system"
        done
        readlink -f /run/current-system
        system_of /nix/var/nix/profiles/system
        printf '%s\n' /nix/var/nix/profiles/system-*-link | sort -t - -k 2 -n | tail -n 3 | while read -r kept_link; do system_of "$kept_link"; done
    } | sort -u | while read -r system; do [ ! -d "$system" ] || printf '%s\n' "$system"; done
}
