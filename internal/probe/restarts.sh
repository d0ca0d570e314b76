# Finds services that systemd restarts. One in a crash loop looks healthy for most of the time.
# uses: say.sh exits.sh journal.sh
# global: lives journal_is_quiet - set by read_lives
# global: restarted - set by find_restarted

# read_lives: sets $lives to a line "UNIT RUN MILLISECONDS..." for each service that systemd has restarted in the last five minutes: the id of its
# last start, and how long it was up each time before, the latest last. Not NRestarts alone, because each switch sets that to zero
# (reset-failed). $journal_is_quiet is yes if that time has no restart and no reload, which spares find_stirred its own reading.
# shellcheck disable=SC2034 # for the caller
read_lives() {
    local unit
    lives='' journal_is_quiet=yes
    set --
    for unit in $(exec_logged_units 5 "$restart_message" "$reload_message"); do
        journal_is_quiet=no
        case " $* " in *" UNIT=$unit "*) ;; *) set -- "$@" "UNIT=$unit" ;; esac
    done
    # shellcheck disable=SC2086 # a list of arguments
    [ $# = 0 ] || lives=$(logged 5 $event_query "$@" | awk "$read_events$count_lives")
}

# count_lives is an awk program for read_lives. A start that is not systemd's own restart begins anew.
count_lives='
{
    at = int(field["__MONOTONIC_TIMESTAMP"] / 1000)
    if (event == "start") {
        if (!again[unit]) lives[unit] = ""
        last_run[unit] = run; up[unit] = at
    } else {
        if (up[unit] && at >= up[unit]) lives[unit] = lives[unit] " " at - up[unit]
        up[unit] = 0
    }
    again[unit] = event == "restart"
}
END { for (unit in lives) if (lives[unit] != "") print unit, last_run[unit] lives[unit] }'

# find_restarted SERVICE[=COUNT]...: sets $restarted to those whose last start was systemd's own, after more restarts than COUNT.
find_restarted() {
    local known=" $* " unit count shown
    restarted=
    set --
    for unit in $known; do set -- "$@" "${unit%=*}"; done
    [ $# != 0 ] || return 0
    { shown=$(timeout 60 systemctl --property=Id,NRestarts show -- "$@"); } 2>/dev/null
    case $shown in *NRestarts=[1-9]*) ;; *) return 0 ;; esac
    restarted=$(printf '%s\n' "$shown" |
        sed -n -e '/./{H;$!d;}' -e 'x;/NRestarts=[1-9]/!d;s/\(.*\)Id=\([^\n]*\)\(.*\)/\2 \1\3/;s/ .*NRestarts=\([0-9]*\).*/ \1/p' |
        while read -r unit count; do
            case $known in *" $unit=$count "*) ;; *) printf '%s\n' "$unit" ;; esac
        done)
}

# say_crashed FACT SERVICE[=COUNT]...: prints the restarted ones under this name, without those whose end was no crash; see clean_exits.
say_crashed() {
    local fact="$1" unit kinds
    shift
    find_restarted "$@"
    [ -n "$restarted" ] || return 0
    # shellcheck disable=SC2086 # a list of names
    kinds=$newline$(clean_exits $restarted)
    for unit in $restarted; do
        case $kinds in *"$newline$unit worker"* | *"$newline$unit exited"*) ;; *) say "$fact" "$unit" ;; esac
    done
}

# restarts: prints the services that have crashed in the last five minutes, as facts. Without the journal, the links of
# running units show the last seconds. Our own login has just started some units, which cost no question.
restarts() {
    local unit
    set --
    for unit in $(
        logged_units 5 "$restart_message" "$failure_message"
        exec find /run/systemd/units -name 'invocation:*.service' ! -name '*:user*@*' ! -name '*:deploy-ssh-*' -mmin -0.2 -printf '%f\n' 2>/dev/null
    ); do
        unit=${unit#invocation:}
        case " $* " in *" $unit "*) ;; *) set -- "$@" "$unit" ;; esac
    done
    say_crashed restarting "$@"
}
