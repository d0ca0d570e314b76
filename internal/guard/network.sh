# Restarts the network of a host that is still cut off after its rollback.
#
# uses: direct.sh lastresort.sh rescue.sh loginpath/facts.sh
# uses: probe/health.sh probe/network.sh probe/say.sh
# input: dir - the deploy's folder
# optional: had_link had_route had_uplinks - the network before the switch; see load_network

# failed_links: prints the links that have lost their addresses or their way to us. A tunnel that is down says nothing about its uplink.
failed_links() {
    local uplink addressed
    addressed=$newline$(addresses)
    for uplink in $had_uplinks; do
        case $addressed in *"$newline${uplink%%:*} "*) has_lost_default_route || continue ;; esac
        printf '%s\n' "${uplink%%:*}"
    done
    printf '%s\n' "$had_link"
}

has_lost_default_route() { [ -n "$had_route" ] && ! default_route "$had_route" >/dev/null; }

# cable_is_out: whether a link on the path of our login has no signal.
cable_is_out() { ip -o link show 2>/dev/null | has_lost_cable "$dir/before"; }

# uplink_has_failed: whether more than a tunnel is down. A tunnel can have any name, but it has no Ethernet address, or is gone altogether.
uplink_has_failed() {
    if has_lost_default_route || ! has_network; then return 0; fi
    case $(ip -o link show dev "$had_link" 2>/dev/null) in *link/ether*) is_uplink "$had_link" ;; *) return 1 ;; esac
}

# restart_network: a switch restarts only changed units, so it doesn't bring back an address that another unit has removed. This leaves
# a fault outside the host alone, and also a bridge that still exists, because making it again would detach its guests.
restart_network() {
    local links link services unit
    case $(network_fault) in '' | silent-gateway) return 0 ;; esac
    ! cable_is_out || return 0
    links=$(failed_links)
    services=$(earlier_services | while read -r unit; do
        case $unit in
        *-netdev.service) [ -e "/sys/class/net/${unit%-netdev.service}" ] || printf '%s\n' "$unit" ;;
        network-addresses-*) for link in $links; do [ "$unit" != "network-addresses-$link.service" ] || printf '%s\n' "$unit"; done | uniq ;;
        network-setup.* | dhcpcd.* | systemd-networkd.* | NetworkManager.*) ! uplink_has_failed || printf '%s\n' "$unit" ;;
        esac
    done)
    [ -n "$services" ] || return 0
    tell event 'it restarted its network services'
    # One at a time, because systemd 262 refuses a whole command if it can't restart one of its units.
    for unit in $services; do timeout 30 systemctl --no-block restart -- "$unit"; done
}
