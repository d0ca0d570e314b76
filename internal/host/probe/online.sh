# Finds out whether the failure of a unit that waits for the network means anything. Such units often pass at boot and time out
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

# note_network SYSTEM: makes that note, if the new system has such a unit.
note_network() {
    set -- "$1"/etc/systemd/system/*wait-online*.service
    [ ! -e "$1" ] || list_network >$network_note
}

# summarise_network: turns list_network into lines "LINK FAMILY ADDRESS" and "LINK FAMILY route". Any lease is as good as another.
summarise_network() {
    awk '$1 != "default" { print $2, $3, (/ dynamic / ? "lease" : $4) }
        $1 == "default" && !/ linkdown/ { for (i = 2; i < NF; i++) if ($i == "dev") print $(i + 1), (/ pref / ? "inet6" : "inet"), "route" }'
}

# has_kept_network: whether the host's uplinks still have the addresses and default routes of the note.
has_kept_network() {
    local present link rest
    [ -s $network_note ] || return 1
    present=$newline$(list_network | summarise_network)$newline
    while read -r link rest; do
        is_uplink "$link" || continue
        case $present in *"$newline$link $rest$newline"*) ;; *) return 1 ;; esac
    done <<END
$(summarise_network <$network_note)
END
}

# network_settings SYSTEM: prints them without store paths and search paths, which change with every update.
network_settings() (
    cd "$1/etc" || exit
    grep -Rs '' systemd/network systemd/networkd.conf* NetworkManager iwd wpa_supplicant* \
        systemd/system/network-*.service systemd/system/*-netdev.service | sed -E '/^[^:]*:Environment=/d; s,/[0-9a-z]{32}-[^/ ]*,,g' | sort
)

# waits_for_network UNIT: systemd.special(7) describes such units under network-online.target.
waits_for_network() {
    case $1 in *-wait-online.service | *-wait-online@*.service) ;; *) return 1 ;; esac
    case " $(timeout 10 systemctl -P Before show -- "$1") " in *' network-online.target '*) ;; *) return 1 ;; esac
}

# explain_network_wait UNIT: prints "network-wait UNIT SYSTEM" for each recent system with the network settings of the running one.
explain_network_wait() {
    local settings system
    has_kept_network || return 0
    settings=$(network_settings /run/current-system)
    for system in $(recent_systems); do
        [ "$settings" != "$(network_settings "$system")" ] || say network-wait "$1 $system"
    done
}
