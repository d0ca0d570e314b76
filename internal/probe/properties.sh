# Prints systemd's properties of units as facts, for systemd.ParseLine.
# uses: say.sh

# say_properties FACT PROPERTIES UNIT...: prints a line "FACT UNIT KEY=VALUE..." for each unit. Other readings print at the same
# time, so a line must fit into one write to a pipe, and a long list loses its end.
say_properties() {
    local fact="$1" asked="$2" unit='' values='' line
    shift 2
    [ $# != 0 ] || return 0
    { timeout 30 systemctl --property="Id,$asked" show -- "$@"; echo; } 2>/dev/null | cut -c 1-600 | while read -r line; do
        case $line in
        Id=*) unit=${line#*=} ;;
        ?*) values="$values $line" ;;
        *)
            [ -z "$unit" ] || say "$fact" "$unit$values"
            unit='' values=''
            ;;
        esac
    done
}
