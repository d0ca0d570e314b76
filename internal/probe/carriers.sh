# Finds the services that carry a connection to this host, whatever they are called.
# uses: network.sh
# global: link_kind - set by find_link_kind

# find_link_kind LINK: sets $link_kind to how a connection over this link reaches the host.
#   direct      over a network card, or a bridge, bond or VLAN on one
#   local       from this host, as through a reverse tunnel or a proxy
#   wireguard   through WireGuard, in the kernel or in a process
#   tun         through a process with a tun or tap device, such as Tailscale or OpenVPN
#   container   through the bridge of a container
#   tunnel      through another kind of link that has no hardware address
find_link_kind() {
    [ "$1" != lo ] || { link_kind=local && return 0; }
    [ ! -S "/run/wireguard/$1.sock" ] || { link_kind=wireguard && return 0; }
    case $(exec ip -d -o link show dev "$1" 2>/dev/null) in
    *' wireguard '*) link_kind=wireguard && return 0 ;;
    *' tun type '*) link_kind=tun && return 0 ;;
    *link/none*) link_kind=tunnel ;;
    *) link_kind=direct ;;
    esac
    is_uplink "$1" || link_kind=container
}

# tun_holders LINK: prints "holder UNIT" for the process that has this tun device open, and "possible UNIT" for those with other ones.
tun_holders() {
    local file
    find /proc/[0-9]*/fd -lname '*/net/tun' -printf '%hinfo/%f\n' | while read -r file; do
        if grep -qsx "iff:.$1" "$file"; then printf 'holder '; else printf 'possible '; fi
        grep -s ^0:: "${file%/fdinfo/*}/cgroup" || echo
    done | awk '
        match($0, /[^\/]*[.]service/) { print $1, substr($0, RSTART, RLENGTH); next }
        $1 == "holder" || /docker-.*scope|libpod-/ { print $1, "*" }'
}

# describe_wireguard LINK KEYS: prints its port, and where the packets for these peers go, or for all.
describe_wireguard() {
    command -v wg >/dev/null || return 0
    wg show "$1" listen-port | sed 's/^/port /'
    wg show "$1" endpoints | grep -F -- "$2" | sed 's/^[^[:space:]]*[[:space:]]*/endpoint /'
}

# follow_sockets is an awk program that reads the lines of these two functions, and then those of ss.
# shellcheck disable=SC2016 # awk's variables
follow_sockets='
function port_of(end) { sub(/.*:/, "", end); return end }
function address_of(end) { sub(/(%[^:]*)?:[^:]*$/, "", end); return end }
function is_loopback(end) { return end ~ /^(127[.]|::1:)/ }
function is_accepted(s) { return (owner[s], port_of(here[s])) in listens }
function is_outgoing(s) { return state[s] == "ESTAB" && !is_loopback(there[s]) && !is_accepted(s) }

# far_owner: the unit at the other end of a connection within this host.
function far_owner(s) {
    if ((there[s], here[s]) in owner_of) return owner_of[there[s], here[s]]
    return is_loopback(there[s]) && protocol[s] == "udp" ? udp_owner[port_of(there[s])] : ""
}

# carries: a carrier may be a proxy, and then its local clients carry the connection too.
function carries(unit,    s) {
    if (unit == "" || unit in is_carrier) return
    is_carrier[unit]
    print "carrier", unit
    if (unit in is_holder) return
    for (s in owner) if (is_connected[s] && far_owner(s) == unit && (unit, port_of(there[s])) in listens) carries(owner[s])
}

# runs_through_neighbours: a VPN without a connection to another machine may reach it through a service of this host.
function runs_through_neighbours(unit,    s) {
    for (s in owner) if (owner[s] == unit && is_connected[s] && !is_loopback(there[s])) return
    for (s in owner) {
        if (!is_connected[s]) continue
        if (owner[s] == unit) carries(far_owner(s))
        else if (far_owner(s) == unit) carries(owner[s])
    }
}

function say_flow(s) {
    if (is_connected[s] && is_loopback(there[s]) || !is_connected[s] && is_loopback(here[s])) return
    if (!is_connected[s]) print "flow", protocol[s], (protocol[s] == "udp" ? "both" : "in"), port_of(here[s]), "-", (protocol[s] == "udp" ? "-" : "any")
    else if (is_accepted(s)) print "flow", protocol[s], "in", port_of(here[s]), address_of(there[s]), "any"
    else print "flow", protocol[s], "out", "any", address_of(there[s]), port_of(there[s])
}

{ gsub(/::ffff:|[][]/, "") }
$1 == "possible" { print; next }
$1 == "holder" { is_holder[$2]; next }
$1 == "port" { wireguard_port = $2; next }
$1 == "endpoint" { if ($2 ~ /:/) endpoints[$2]; next }
/cgroup:/ {
    protocol[NR] = $1; state[NR] = $2; here[NR] = $5; there[NR] = $6
    owner[NR] = owner_of[$5, $6] = match($0, /[^\/]*[.]service/) ? substr($0, RSTART, RLENGTH) : "*"
    is_connected[NR] = $2 != "LISTEN" && $2 != "UNCONN"
    if (!is_connected[NR]) listens[owner[NR], port_of($5)]
    if ($1 == "udp") udp_owner[port_of($5)] = owner[NR]
}
END {
    for (s in owner) if (is_connected[s] && address_of(here[s]) == peer && port_of(there[s]) == login_port && kind == "local") {
        is_known = 1
        carries(owner[s])
    }
    if (kind == "local" && !is_known) { is_carrier["*"]; print "carrier *" }
    for (unit in is_holder) {
        carries(unit)
        runs_through_neighbours(unit)
    }
    for (end in endpoints) {
        if (is_loopback(end)) carries(udp_owner[port_of(end)])
        else print "flow udp both", (wireguard_port == "" ? "-" : wireguard_port), address_of(end), port_of(end)
    }
    for (s in owner) {
        if (owner[s] in is_carrier) say_flow(s)
        if (owner[s] == "*") continue
        if (!is_connected[s]) print "socket", owner[s], "listens"
        else if (is_outgoing(s)) print "socket", owner[s], "connects"
        if (kind == "wireguard" && !is_loopback(there[s]) && (protocol[s] == "udp" || is_outgoing(s))) print "possible", owner[s]
    }
}'

# read_carriers KIND LINK PEER PORT [KEYS]: describes what carries a login from PEER to PORT, over WireGuard through the peers with
# these keys. For a direct login it prints nothing.
#   carrier UNIT      its packets pass through this service; "*" is a container, or something else that we can't name
#   manager UNIT      this one has set up its WireGuard link, if it runs; the name may end in "*"
#   possible UNIT     this one might matter: it has another tun device, or sends packets on a host that we reach over WireGuard
#   socket UNIT USE   a service listens, or connects to another machine
#   flow PROTOCOL OPENER PORT ADDRESS PORT
#                     packets that carry it between a port of ours and another machine. OPENER is "in", "out" or "both".
#                     "-" is unknown, and "any" a port that the kernel chooses.
read_carriers() {
    case $1 in
    direct | tunnel) return 0 ;;
    container) echo 'carrier *' ;;
    wireguard) printf 'manager %s\n' "wireguard-$2.service" "wireguard-$2-*" "wg-quick-$2.service" "wg-quick@$2.service" systemd-networkd.service NetworkManager.service ;;
    esac
    {
        tun_holders "$2"
        [ "$1" != wireguard ] || describe_wireguard "$2" "${5:-}"
        ss -Htuane
    } | awk -v kind="$1" -v peer="$3" -v login_port="$4" "$follow_sockets" | sort -u
} 2>/dev/null

# say_carriers: prints "carrier UNIT" for each service that may carry the connection of this script, and "carrier *" if that may be any.
say_carriers() {
    local link
    read_login
    [ -n "$login_peer" ] || return 0
    link=$(ip -o route get "$login_peer" 2>/dev/null | sed -n 's/.* dev \([^ ]*\).*/\1/p')
    find_link_kind "${link:-lo}"
    read_carriers "$link_kind" "${link:-lo}" "$login_peer" "$login_port" | sed -nE 's/^(carrier|possible) /carrier /p'
}
