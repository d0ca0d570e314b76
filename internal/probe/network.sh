# Functions that describe a host's network while we can still log in. health.sh later compares the host with that description.
# uses: root.sh
# global: login_peer login_peer_port login_address login_port - set by read_login

# default_route FAMILY: prints a default route over a link that is up.
default_route() {
    local routes
    { routes=$(ip "-$1" route show default); } 2>/dev/null
    case $routes in
    '') return 1 ;;
    *linkdown*) printf '%s\n' "$routes" | grep -v linkdown ;;
    *) printf '%s\n' "$routes" ;;
    esac
}

# addresses: prints each global address as "LINK ADDRESS ORIGIN". The origin is "dynamic" for a lease, and otherwise "static".
addresses() {
    ip -o address show up scope global 2>/dev/null | awk '{ sub(/\/.*/, "", $4); print $2, $4, (/ dynamic / ? "dynamic" : "static") }'
}

# is_uplink LINK: whether a link can reach other machines by itself, which tunnels and the bridges of containers can't.
is_uplink() {
    case $1 in lo | wg* | tailscale* | tun* | zt* | nebula* | docker* | podman* | br-???????????? | virbr* | veth* | ve-* | cni* | flannel*) return 1 ;; esac
}

runs_sshd() { timeout 30 systemctl -q is-active sshd.service sshd.socket ssh.service ssh.socket; }

# listens ADDRESS PORT: whether anything accepts connections there.
listens() {
    case $(ss -Hltn "sport = :$2") in
    *" 0.0.0.0:$2 "* | *" *:$2 "* | *" [::]:$2 "* | *" $1:$2 "* | *" [$1]:$2 "*) ;;
    *) return 1 ;;
    esac
} 2>/dev/null

# read_login: sets the addresses and ports of both ends from SSH_CONNECTION. sudo removes the variable, so it looks at our
# ancestors. After doas none of them has it, and then it looks for their first socket.
# shellcheck disable=SC2034 # not every program reads them all
read_login() {
    local connection="${SSH_CONNECTION:-}" ancestor=$$ ancestors=$$ process
    while [ -z "$connection" ] && [ "${ancestor:-0}" -gt 1 ]; do
        connection=$(grep -sz '^SSH_CONNECTION=' "$root/proc/$ancestor/environ" | tr -d '\0')
        read -r process 2>/dev/null <"$root/proc/$ancestor/stat" || break
        ancestor=${process##*) ? } ancestor=${ancestor%% *}
        [ "$ancestor" -le 1 ] || ancestors="$ancestors|$ancestor"
    done
    [ -n "$connection" ] || connection=$(timeout 10 ss -Htnp state established 2>/dev/null |
        sed -nE "s/::ffff:|[][]//g; s/^ *[0-9]+ +[0-9]+ +([^ ]+):([0-9]+) +([^ ]+):([0-9]+) .*pid=($ancestors),fd=([0-9]+).*/\\6=\\3 \\4 \\1 \\2/p" |
        sort -n | head -n 1)
    read -r login_peer login_peer_port login_address login_port <<END
${connection#*=}
END
}

# describe_network boot|switch: prints the assignments of the variables that health.sh compares with. After a boot, another
# system runs, whose port and address may rightly differ. After a switch, the path of this very login is what counts.
describe_network() {
    local link address origin kind route variable
    local had_route='' had_sshd='' had_link='' had_address='' had_origin='' had_port='' had_peer='' had_peer_port='' had_uplinks='' had_rescue=''
    if default_route 4 >/dev/null; then had_route=4; elif default_route 6 >/dev/null; then had_route=6; fi
    read_login
    while read -r link address origin; do
        [ -n "$link" ] || continue
        if [ "$address" = "$login_address" ]; then
            had_link=$link had_address=$address had_origin=$origin
        elif [ -z "$had_link$had_route" ]; then
            had_link=$link had_address=$address
        fi
        if [ -e "/sys/class/net/$link/device" ]; then kind=physical; else kind=virtual; fi
        ! is_uplink "$link" || had_uplinks="$had_uplinks $link:$kind:$origin"
    done <<END
$(addresses)
END
    if [ "$1" = boot ]; then
        had_origin=
        ! runs_sshd || had_sshd=1
    else
        had_peer_port=$login_peer_port
        [ ! -L /run/systemd/units/invocation:rescue.service ] || had_rescue=1
        ! listens "$login_address" "$login_port" || had_port=$login_port # Tailscale SSH has no socket
        [ -n "$login_port" ] || ! runs_sshd || had_sshd=1
        if route=$(ip route get "$login_peer"); then had_peer=$login_peer; fi 2>/dev/null
        # A neighbour on the same network needs no gateway.
        case $route in '' | local* | *' via '*) ;; *) ! is_uplink "$had_link" || had_route= ;; esac
    fi
    for variable in "had_route=$had_route" "had_sshd=$had_sshd" "had_link=$had_link" "had_address=$had_address" "had_origin=$had_origin" \
        "had_port=$had_port" "had_peer=$had_peer" "had_peer_port=$had_peer_port" "had_uplinks=$had_uplinks" \
        "had_rescue=$had_rescue" "login_address=$login_address"; do
        case $variable in *"'"*) variable=${variable%%=*}= ;; esac
        printf "%s='%s'\n" "${variable%%=*}" "${variable#*=}"
    done
}
