# Finds the services that may carry the connection of this script, whatever they are called.
# uses: network.sh

# find_carriers is an awk program that reads the sockets. It begins at the other end of our connection, if that is on this host,
# and follows the local clients of each proxy. WireGuard has no process, so any service that sends packets may manage or wrap it.
# shellcheck disable=SC2016 # awk's variables
find_carriers='
function follow(socket,    unit, other) {
    unit = owner[socket]
    if (is_found[unit]++) return
    print "carrier", unit
    for (other in target) if (owner[target[other]] == unit && (unit, port[target[other]]) in listens) follow(other)
}
{
    gsub(/::ffff:|[][]/, "")
    unit = match($0, /[^\/]*[.]service/) ? substr($0, RSTART, RLENGTH) : "*"
    socket = $5 " " $6; owner[socket] = unit; port[socket] = $5; sub(/.*:/, "", port[socket])
}
$2 == "LISTEN" { listens[unit, port[socket]]; next }
$1 == "tcp" && /cgroup:/ { target[socket] = $6 " " $5 }
is_wireguard && unit != "*" && $6 !~ /^(127[.]|::1:)/ && ($1 == "udp" || !((unit, port[socket]) in listens)) { print "carrier", unit }
END {
    for (socket in target) if (index(socket, peer ":") == 1 && port[target[socket]] == login_port) { is_known = 1; follow(socket) }
    if (is_local && !is_known) print "carrier *"
}'

# say_carriers: prints "carrier UNIT" for each, and "carrier *" if it may be any service, as when we come through a container.
say_carriers() {
    local link is_local='' is_wireguard=''
    read_login
    [ -n "$login_peer" ] || return 0
    link=$(ip -o route get "$login_peer" 2>/dev/null | sed -n 's/.* dev \([^ ]*\).*/\1/p')
    if [ "${link:-lo}" = lo ]; then
        is_local=1
    elif grep -qs DEVTYPE=wireguard "/sys/class/net/$link/uevent"; then
        is_wireguard=1
    elif [ ! -e "/sys/class/net/$link/tun_flags" ]; then
        is_uplink "$link" || echo 'carrier *'
        return 0
    fi
    ss -Htuane 2>/dev/null | sort -s -k 2,2r | awk -v peer="$login_peer" -v login_port="$login_port" -v is_local="$is_local" -v is_wireguard="$is_wireguard" "$find_carriers"
    # shellcheck disable=SC2046 # the paths have no spaces
    grep -hs ^0:: $(find /proc/[0-9]*/fd -lname '*/net/tun' -printf '%h/../cgroup\n' 2>/dev/null) /dev/null |
        awk 'match($0, /[^\/]*[.]service/) { print "carrier", substr($0, RSTART, RLENGTH) } /docker-.*scope|libpod-/ { print "carrier *" }'
}
