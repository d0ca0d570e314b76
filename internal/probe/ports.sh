# Finds out which services listen on which ports. It goes by the control group of a socket, which ss knows without reading all processes.
# global: port_owner - set by find_port_owner

# find_port_owner DETAILS: sets port_owner to the host's unit in a line of ss -e. Fails if that has none, or a service that doesn't run.
find_port_owner() {
    case $1 in
    *cgroup:*/user@*) return 1 ;;
    *cgroup:*.service*) port_owner=${1%%.service*}.service ;;
    *cgroup:*.scope/*) return 1 ;; # a container's own units
    *cgroup:*.socket*) port_owner=${1%%.socket*}.socket ;;
    *) return 1 ;;
    esac
    port_owner=${port_owner##*/}
    case $port_owner in *.service) [ -L "/run/systemd/units/invocation:$port_owner" ] ;; esac
}

# is_removed UNIT: a socket has no link that would show this.
is_removed() { [ "${1##*.}" = socket ] && [ "$(timeout 10 systemctl -P LoadState show -- "$1" 2>/dev/null)" = not-found ]; }

# say_listeners: prints "listener tcp|udp ADDRESS UNIT" for each socket.
say_listeners() {
    local protocol address details
    ss -Hltune 2>/dev/null | while read -r protocol _ _ _ address details; do
        if find_port_owner "$details"; then printf 'listener %s %s %s\n' "$protocol" "$address" "$port_owner"; fi
    done
}

# note_ports FILE: becomes ss, so it needs a subshell.
note_ports() { exec ss -Hltne >"$1" 2>/dev/null; }

# say_closed_ports FILE: prints "closed-port PORT UNIT listening|silent" for each TCP port of note_ports on which nothing listens
# now. The last word says whether the unit has another port.
say_closed_ports() {
    local listening ports=' ' address details port range state
    [ -s "$1" ] && listening=$(exec ss -Hltne 2>/dev/null) || return 0
    while read -r _ _ _ address _; do ports="$ports${address##*:} "; done <<END
$listening
END
    while read -r _ _ _ address details; do
        port=${address##*:}
        case $ports in *" $port "*) continue ;; esac
        find_port_owner "$details" || continue
        ! is_removed "$port_owner" || continue
        # The kernel chooses ports from this range. The read of some shells gets only the first byte of such a file.
        [ -n "${range:-}" ] || range=$(cat /proc/sys/net/ipv4/ip_local_port_range) || return 0
        [ "$port" -lt "${range%%[!0-9]*}" ] || [ "$port" -gt "${range##*[!0-9]}" ] || continue
        case $listening in *"/$port_owner"*) state=listening ;; *) state=silent ;; esac
        printf 'closed-port %s %s %s\n' "$port" "$port_owner" "$state"
    done <"$1"
}
