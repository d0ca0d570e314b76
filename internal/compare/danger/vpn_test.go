package danger

import "testing"

func overWireGuard(c *Change) {
	remove(addresses)(c)
	iptables(openPort + openUDP)(c)
	both(add(tunnel, "WG_ENDPOINT_RESOLUTION_RETRIES=infinity\nAddress = 192.0.2.10/32\nListenPort = 51820\nAllowedIPs = 198.51.100.7/32"))(c)
	over("wg0")(c)
}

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
}

func TestVPNRules(t *testing.T) { check(t, vpnCases) }
