# Finds services that systemd restarts. One in a crash loop looks healthy for most of the time.

# systemd's message about a restart, as a field of the journal.
restart_message=MESSAGE_ID=5eb03494b6584870a536b337290809b3

# logged_units MINUTES MESSAGE...: prints the units about which systemd has logged one of these in the last minutes.
# Reading only the newest file of the journal takes 15 ms.
logged_units() {
    minutes=$1
    shift
    read -r machine </etc/machine-id || return 0
    for journal in /run/log/journal /var/log/journal; do
        [ ! -r "$journal/$machine/system.journal" ] ||
            timeout 10 journalctl -q --file="$journal/$machine/system.journal" --since="-${minutes}min" -o cat --output-fields=UNIT _PID=1 "$@"
    done
} 2>/dev/null

# restarted SERVICE...: prints those whose last start was systemd's own.
restarted() {
    [ $# = 0 ] || timeout 60 systemctl --property=Id,NRestarts show -- "$@" 2>/dev/null |
        sed -n -e '/./{H;$!d;}' -e 'x;/NRestarts=[1-9]/!d;s/.*Id=\([^\n]*\).*/\1/p'
}

# restarts: prints the services that systemd has restarted in the last five minutes, as facts. Without the journal, the links of
# running units show the last seconds. Our own login has just started some units, which cost no question.
restarts() (
    set --
    for unit in $(
        logged_units 5 $restart_message
        find /run/systemd/units -name 'invocation:*.service' ! -name '*:user*@*' ! -name '*:deploy-ssh-*' -mmin -0.2 -printf '%f\n' 2>/dev/null
    ); do
        unit=${unit#invocation:}
        case " $* " in *" $unit "*) ;; *) set -- "$@" "$unit" ;; esac
    done
    [ $# = 0 ] || for unit in $(restarted "$@"); do say restarting "$unit"; done
)
