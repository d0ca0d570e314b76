# Describes what our login needs, so that the guard can tell what an action has changed. Each line has a kind, a subject in words
# that a result can quote, and a detail, with tabs between them:
#   has      something that the login may need
#   bad      something that may block it
#   unread   the subject could not be read, so it must not be compared
#   run      a running unit, and its invocation
#   socket   a service that listens, or has a connection of its own to another machine
#
# uses: match.sh loginpath/picture.sh
# uses: probe/carriers.sh probe/health.sh probe/network.sh
# input: dir - the guard's folder
# input: login_user - who must get in
# optional: had_peer login_address - our login; see load_network

describe_needs() {
    local link
    link=$(sed 's/.*dev //' "$dir/before.route")
    describe_login_files
    describe_rules "$link"
    describe_route "$link"
    ! is_wireguard "$link" || describe_peers "$link"
    find /run/systemd/units -name 'invocation:*' -printf 'run\t%f\t%l\n' | sed 's/invocation://'
    describe_sockets
} 2>/dev/null

login_link() { login_route | sed 's/.*dev //'; }

# is_local_login: whether it comes from this host, as through a reverse tunnel. The end of such a tunnel closes the connection.
is_local_login() { case ${had_peer:-none} in 127.* | ::1 | "$login_address") ;; *) false ;; esac; }

is_wireguard() { grep -qs DEVTYPE=wireguard "/sys/class/net/$1/uevent" || [ -S "/run/wireguard/$1.sock" ]; }

# has_lines KIND SUBJECT: makes a fact of each line of its input.
has_lines() { SUBJECT=$2 awk -v kind="$1" 'NF && !/^#/ { gsub(/\t/, " "); print kind "\t" ENVIRON["SUBJECT"] "\t" $0 }'; }

# describe_login_files: each line of a file is a fact of its own, so a key that is only added changes nothing.
describe_login_files() {
    local account file
    list_login_files "$login_user" | awk '$3 !~ /^\/nix\/store/ { print "has\tthe owner or mode of " $3 "\t" $1 " " $2 }'
    account=$(awk -F : -v user="$login_user" '$1 == user' /etc/passwd)
    printf '%s\n' "$account" | has_lines has "the account $login_user"
    account=${account%:*}
    for file in /etc/ssh/sshd_config "/etc/ssh/authorized_keys.d/$login_user" "${account##*:}/.ssh/authorized_keys"; do
        [ ! -f "$file" ] || timeout 5 head -c 1000000 "$file" | has_lines has "$file"
    done
    for file in /run/nologin /etc/nologin; do [ ! -e $file ] || echo exists | has_lines bad $file; done
}

# describe_rules LINK: the deployer's session and the guard differ in their PATH, so only one of them may have a tool.
describe_rules() {
    local kind rules
    for kind in iptables ip6tables nft; do
        may_filter_login $kind || continue
        if rules=$(list_rules $kind); then
            printf '%s\n' "$rules" | rules_for_login "the $kind rules" "$1"
        else
            printf 'unread\tthe %s rules\n' $kind
        fi
    done
}

# rules_for_login SUBJECT LINK: reads the rules of iptables or nft, and keeps those that accept or block what may be our login. Chains for
# forwarded packets and bans don't count. We don't know the ports and addresses of a tunnel's own packets, except that WireGuard's are UDP.
rules_for_login() {
    local is_local='' is_udp=''
    ! is_local_login || is_local=1
    ! is_wireguard "$2" || is_udp=1
    # shellcheck disable=SC2016 # awk's variables
    awk_with_login '
        function is_for_others(    last) {
            if (is_local || /!/ || (tunnel && !(is_udp && / tcp /))) return 0
            if (match($0, /dports? [-0-9,:]+/)) {
                last = split(substr($0, RSTART, RLENGTH), word, " ")
                if (!has_port(word[last])) return 1
                sub(/dports? [-0-9,:]+/, "dport")
            }
            if (!match($0, /( -[sd]|[sd]addr) [0-9a-f.:]+(\/[0-9]+)? /)) return 0
            last = split(substr($0, RSTART, RLENGTH), word, " ")
            return !in_network(peer, word[last]) && !in_network(address, word[last])
        }
        { sub(/ # handle .*| \[[0-9:]*\]$/, ""); gsub(/[{] | [}]/, ""); gsub(/, /, ","); $1 = $1 }
        $1 == "table" { table = $3 }
        $1 == "chain" || $1 == "-A" { chain = $2 }
        $1 == "chain" { next }
        /^:/ { chain = substr($1, 2) }
        tolower(table " " chain) ~ /forward|docker|netavark|cni|kube|libvirt|f2b|sshguard|crowdsec/ || is_for_others() { next }
        / (DROP|REJECT|drop|reject|nixos-fw-(log-)?refuse)([ ;]|$)|^(drop|reject)/ { print "bad\t" subject "\t" chain " " $0; next }
        / (-j ACCEPT|accept|-j nixos-fw-accept)( |$)/ { print "has\t" subject "\t" chain " " $0 }
    ' subject="$1" is_local="$is_local" is_udp="$is_udp" -
}

# describe_route LINK: a lost carrier and a silent gateway are not the host's doing. Nor is a route that leaves a mesh VPN, which
# withdraws it when the deployer goes offline. The packets of any tunnel also need the default route.
describe_route() {
    local defaults route
    defaults=$(ip -4 route show default; ip -6 route show default)
    case $defaults$(ip -o link show dev "$1") in *linkdown* | *NO-CARRIER*)
        printf 'unread\t%s\n' 'the route to the deployer' 'the default route' 'the network or sshd'
        return 0
        ;;
    esac
    route=$(login_route)
    if ! is_tunnel "$1" || is_wireguard "$1"; then
        printf '%s\n' "$route" | has_lines has 'the route to the deployer'
    elif [ -n "$route" ] && is_tunnel "${route##*dev }"; then
        printf '%s\n' "$route" | has_lines bad 'the route to the deployer'
    fi
    if is_tunnel "$1" || is_local_login; then
        printf '%s\n' "$defaults" | sed -E 's/( dev [^ ]+) .*/\1/' | has_lines has 'the default route'
    fi
    evidence_of_failure | grep -v -e gateway -e 'no route to' | has_lines bad 'the network or sshd'
}

# describe_peers LINK: prints the public key and the port of a WireGuard link, and the peer that leads to us. Endpoints roam.
describe_peers() {
    if ! command -v wg >/dev/null; then
        printf 'unread\tthe keys or peers of %s\n' "$1"
        return 0
    fi
    {
        wg show "$1" public-key
        wg show "$1" listen-port
        # shellcheck disable=SC2016 # awk's variables
        wg show "$1" allowed-ips | awk_with_login '{ for (i = 2; i <= NF; i++) if (in_network(peer, $i)) { print $1; next } }' -
    } | has_lines has "the keys or peers of $1"
}

# describe_sockets: leaves out accepted connections, which end with the deployer's.
describe_sockets() {
    ss -Htuane | sort -s -k 2,2r | awk '
        !match($0, /[^\/]*[.]service/) { next }
        { unit = substr($0, RSTART, RLENGTH); port = $5; sub(/.*:/, "", port); gsub(/::ffff:|[][]/, "", $6) }
        $2 == "LISTEN" || $2 == "UNCONN" { listens[unit, port]; print "socket\t" unit "\tlistens"; next }
        $2 == "ESTAB" && !((unit, port) in listens) && $6 !~ /^(127[.]|::1:)/ { print "socket\t" unit "\tconnects" }' | sort -u
}

# list_carriers: prints patterns for the units that carry our connection. Unlike say_carriers, it leaves out those that only might,
# because a step would be undone for their restart. If a container carries it, we can't tell which one.
list_carriers() {
    local link
    link=$(login_link)
    if is_local_login; then
        say_carriers | sed 's/^carrier //'
    elif is_wireguard "$link" || [ -e "/sys/class/net/$link/tun_flags" ]; then
        # shellcheck disable=SC2046 # the paths have no spaces
        grep -lsx "iff:.$link" $(find /proc/[0-9]*/fd -lname '*/net/tun' -printf '%hinfo/%f\n') /dev/null | sed 's,fdinfo/.*,cgroup,' |
            xargs grep -hs ^0:: /dev/null | awk '{ print match($0, /[^\/]*[.]service/) ? substr($0, RSTART, RLENGTH) : "*" }'
        ! is_wireguard "$link" || printf '%s\n' "wireguard-$link*.service" "wg-quick[-@]$link.service" systemd-networkd.service NetworkManager.service
    elif [ -n "$link" ] && ! is_uplink "$link"; then
        echo '*'
    fi | awk '$0 != "*" { print; next } { print "docker*\nlibpod-*\npodman-*\ncontainer@*" }'
} 2>/dev/null

# name_carriers: reads those patterns, and prints the words by which a command can name a carrier: its unit, its programs, their
# usual clients, and the files on their command lines.
name_carriers() {
    local link process unit word
    ! is_wireguard "$(login_link)" || printf '%s\n' wg wg-quick networkctl
    while read -r unit; do
        link=/run/systemd/units/invocation:$unit
        [ -L "$link" ] || continue
        printf '%s\n' "$unit" "${unit%.service}"
        grep -lsF "/$unit" /proc/[0-9]*/cgroup | while read -r process; do
            tr '\0=' '\n' <"${process%/*}/cmdline" | {
                read -r word && name_program "${word##*/}"
                while read -r word; do case $word in /*) [ ! -f "$word" ] || printf '%s\n' "$word" ;; esac; done
            }
        done
    done
} 2>/dev/null

# name_program NAME: tailscale is the client of tailscaled, and zerotier-cli that of zerotier-one. Every step calls a shell.
name_program() {
    case $1 in sh | bash | dash | sleep | cat | env | timeout | python* | perl* | node | java) return 0 ;; esac
    printf '%s\n' "$1" "${1%d}" "${1%d}ctl" "${1%-*}-cli"
}
