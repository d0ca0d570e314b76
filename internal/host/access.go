package host

import (
	pathpkg "path"
	"slices"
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
	"ssh", "ssh@*", "sshd*", "dropbear*", "sslh*", "teleport", "nscd", "sssd*", "nslcd", "kanidm-unixd*",
	"autossh*", "cloudflared*", "frp*", "rathole*", "tor", "headscale",
	"systemd-networkd-*", "NetworkManager-*", "connman-*", "ModemManager", "network-*", "resolvconf", "tailscaled-*", "netbird-*",
}

// IsNetworkService reports whether a restart of a unit can interrupt the host's network.
func IsNetworkService(unit string) bool { return isServiceOf(networkServices, unit) }

// LoginMayNeed reports whether the failure of a unit can lock people out, on a host that they reach through it.
func LoginMayNeed(unit string) bool {
	isSSHSocket := unit == "sshd.socket" || unit == "ssh.socket"
	return isSSHSocket || IsNetworkService(unit) || isServiceOf(loginServices, unit)
}

func isServiceOf(patterns []string, unit string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		matches, _ := pathpkg.Match(pattern+".service", unit)
		return matches
	})
}
