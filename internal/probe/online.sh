# Describes the network for a unit that has waited for it in vain. Such units often pass at boot and time out
# whenever a switch restarts them, because of a link that a VPN or Docker has added since, or of a port without a cable.
# uses: jobs.sh network.sh say.sh
# global: network_note - the host's addresses and default routes before the first activation that has not ended well
network_note=/run/deploy-ssh/network-before

list_network() {
    ip -o -batch - <<END
address show up scope global
route show default table all
END
} 2>/dev/null

note_network() { list_network >$network_note; }

# summarise_network: turns list_network into lines "LINK FAMILY ADDRESS" and "LINK FAMILY route". Any lease is as good as another.
summarise_network() {
    awk '$1 != "default" { print $2, $3, (/ dynamic / ? "lease" : $4) }
        $1 == "default" && !/ linkdown/ { for (i = 2; i < NF; i++) if ($i == "dev") print $(i + 1), (/ pref / ? "inet6" : "inet"), "route" }'
}

# say_network UNIT: prints what the uplinks had at the time of the note, what all links have now, and the recent systems with the
# network settings of the running one.
say_network() {
    local link rest settings system
    [ -s $network_note ] || return 0
    summarise_network <$network_note | while read -r link rest; do
        ! is_uplink "$link" || say uplink-had "$1 $link $rest"
    done
    list_network | summarise_network | while read -r link; do say link-has "$1 $link"; done
    settings=$(network_settings /run/current-system)
    for system in $(recent_systems); do
        [ "$settings" != "$(network_settings "$system")" ] || say same-network "$1 $system"
    done
}
