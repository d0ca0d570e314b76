package danger

import (
	"strings"
	"testing"
)

func overWireGuard(c *Change) {
	remove(addresses)(c)
	iptables(openPort + openUDP)(c)
	both(add(tunnel, "WG_ENDPOINT_RESOLUTION_RETRIES=infinity\nAddress = 192.0.2.10/32\nListenPort = 51820\nAllowedIPs = 198.51.100.7/32"))(c)
	over("wg0")(c)
}

const tailscaled = unitsFolder + "tailscaled.service"

// startsTunnel adds a unit of wg-quick that starts at boot.
func startsTunnel(settings string) edit {
	return func(c *Change) {
		add(tunnel, settings)(c)
		unit("wg-quick-wg0.service", "", "multi-user.target")(c)
	}
}

var fullTunnel = startsTunnel("AllowedIPs = 0.0.0.0/0")

var vpnCases = []ruleCase{
	{"Tailscale removed", "vpn", []edit{both(add(unitsFolder+"tailscaled.service", "")), over("tailscale0"), remove(unitsFolder + "tailscaled.service")}},
	{"Tailscale removed, and the node has another address", "vpn?", []edit{
		withFallback, both(add(unitsFolder+"tailscaled.service", "")), over("tailscale0"), remove(unitsFolder + "tailscaled.service"),
	}},
	{"unused Tailscale removed", "", []edit{both(add(unitsFolder+"tailscaled.service", "")), remove(unitsFolder + "tailscaled.service")}},

	{"everything into a tunnel", "route", []edit{routed, add(tunnel, "AllowedIPs = 0.0.0.0/0"), unit("wg-quick-wg0.service", "", "multi-user.target")}},
	{"a tunnel with its own table", "", []edit{routed, add(tunnel, "Table = off\nAllowedIPs = 0.0.0.0/0"), unit("wg-quick-wg0.service", "", "multi-user.target")}},
	{"a tunnel that is started by hand", "", []edit{routed, add(tunnel, "AllowedIPs = 0.0.0.0/0")}},
	{"our peer removed", "vpn", []edit{overWireGuard, replace(tunnel, "100.7", "100.8")}},
	{"the tunnel's port moved", "vpn", []edit{overWireGuard, replace(tunnel, "51820", "51821")}},
	{"the tunnel's port closed", "vpn", []edit{overWireGuard, replace(firewall, openUDP, "")}},
	{"the host opens the tunnel", "", []edit{overWireGuard, replace(firewall, openUDP, ""), add(tunnel, "Endpoint = hub:1")}},

	{"Tailscale SSH removed", "vpn: Tailscale would", []edit{unknownConnection, overTailscaleSSH, formerly(tailscaled, "")}},
	{"Tailscale stays", "", []edit{over("tailscale0"), both(add(tailscaled, ""))}},
	{"ZeroTier removed", "vpn: ZeroTier", []edit{over("ztabc"), formerly(unitsFolder+"zerotierone.service", "")}},
	{"NetBird removed", "vpn: NetBird", []edit{over("wt0"), formerly(unitsFolder+"netbird-work.service", "")}},
	{"Nebula removed", "vpn: Nebula", []edit{over("nebula.mesh"), formerly(unitsFolder+"nebula@mesh.service", "")}},
	{"a VPN removed, and we can't see our connection", "", []edit{unknownConnection, formerly(tailscaled, "")}},
	{"our peer gets a whole network", "", []edit{overWireGuard, replace(tunnel, "198.51.100.7/32", "10.0.0.1/32,198.51.100.0/24")}},
	{"our peer moves to a file", "vpn?", []edit{overWireGuard, replace(tunnel, "AllowedIPs = 198.51.100.7/32", "wg addconf wg0 /run/peers")}},
	{"our peer was added by hand", "", []edit{overWireGuard, both(replace(tunnel, "100.7", "100.8"))}},
	{"the tunnel renumbered", "address", []edit{overWireGuard, replace(tunnel, "100.7", "100.8"), replace(tunnel, "2.10", "2.11")}},
	{"the tunnel renamed", "", []edit{overWireGuard, func(c *Change) { c.New.Files[unitsFolder+"wg-quick-wg1.service"] = c.New.Files[tunnel] }, remove(tunnel)}},
	{"our peer's unit removed", "vpn: wg0 would no longer have a peer for your address 198.51.100.7", []edit{
		overWireGuard, both(replace(tunnel, "100.7", "100.8")), formerly(unitsFolder+"wireguard-wg0-peer-a.service", `wg set wg0 allowed-ips "198.51.100.7"`),
	}},
	{"the tunnel gets a fixed port", "", []edit{overWireGuard, both(replace(tunnel, "ListenPort = 51820", "")), add(tunnel, "ListenPort = 51820")}},
	{"the tunnel's port seemed closed before", "", []edit{overWireGuard, both(replace(firewall, openUDP, ""))}},
	{"the tunnel's port open for TCP only", "vpn: UDP port 51820", []edit{overWireGuard, replace(firewall, "-p udp", "-p tcp")}},
	{"the tunnel's port open only inside it", "vpn", []edit{overWireGuard, replace(firewall, "-p udp", "-i wg0 -p udp")}},
	{"the tunnel's port open on one card", "", []edit{overWireGuard, replace(firewall, "-p udp", "-i eth0 -p udp")}},
	{"the tunnel's port open for IPv6 only", "", []edit{overWireGuard, replace(firewall, openUDP, strings.Replace(openUDP, "ip46", "ip6", 1))}},
	{"a tunnel for all of IPv6", "", []edit{routed, startsTunnel("AllowedIPs = ::/0")}},
	{"a tunnel in a namespace", "", []edit{routed, fullTunnel, add(tunnel, "NetworkNamespacePath=/run/netns/vpn")}},
	{"the second tunnel takes everything", "route: wg-quick-wg0.service would", []edit{routed, fullTunnel, add(unitsFolder+"wg-quick-a.service", "")}},

	{"a tunnel for one network", "", []edit{routed, startsTunnel("AllowedIPs = 10.0.0.0/8")}},
}

func TestVPNRules(t *testing.T) { check(t, vpnCases) }
