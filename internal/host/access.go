package host

import (
	pathpkg "path"
	"slices"
	"strings"
)

// This file names the units through which people reach a host. The names are those of NixOS's modules.

// networkServices set up links, addresses, routes, the firewall or a VPN.
var networkServices = []string{
	"systemd-networkd", "NetworkManager", "connman", "ifstate", "dhcpcd", "network-setup", "network-addresses-*", "*-netdev",
	"wpa_supplicant*", "supplicant-*", "iwd", "hostapd", "pppd-*", "bird", "bird2", "frr", "babeld", "firewall", "firewalld", "nftables",
	"wireguard-*", "wg-quick-*", "openvpn-*", "openconnect-*", "tailscaled", "zerotierone", "nebula@*", "netbird", "tinc.*",
	"yggdrasil", "mycelium", "easytier-*", "strongswan*", "ipsec", "xl2tpd", "cloudflare-warp",
}

// loginServices accept or forward a login, know its user, or help one of networkServices.
var loginServices = []string{
	"ssh", "sshd", "dropbear", "sslh", "teleport", "nscd", "sssd", "nslcd", "kanidm-unixd",
	"autossh*", "cloudflared", "frp*", "rathole", "tor", "headscale", "zerotier", "ModemManager", "network", "resolvconf",
}

// IsNetworkService reports whether a restart of a unit can interrupt the host's network.
func IsNetworkService(unit string) bool {
	return slices.ContainsFunc(networkServices, func(pattern string) bool { return matchesUnit(pattern+".service", unit) })
}

// LoginMayNeed reports whether the failure of a unit can lock people out, on a host that they reach through it. To be safe, it
// includes related names, such as sshd.socket, tailscaled-autoconnect.service, or somebody's own wireguard.service.
func LoginMayNeed(unit string) bool {
	return slices.ContainsFunc(LoginUnitPatterns, func(pattern string) bool { return matchesUnit(pattern, unit) })
}

// LoginUnitPatterns match those units, in Go and in a shell. The range ",-." is there for the hyphen, which the two escape differently.
var LoginUnitPatterns = func() (all []string) {
	for _, name := range slices.Concat(networkServices, loginServices) {
		all = append(all, name+".service", strings.TrimRight(name, "-@.*")+"[,-.@0-9]*")
	}
	return all
}()

func matchesUnit(pattern, unit string) bool {
	matches, _ := pathpkg.Match(pattern, unit)
	return matches
}
