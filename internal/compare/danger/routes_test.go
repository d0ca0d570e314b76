package danger

import (
	"net/netip"
	"testing"
)

func routed(c *Change) {
	both(add(addresses, defaultRoute))(c)
	c.Host.Gateway = netip.MustParseAddr("192.0.2.1")
}

var noGateway = replace(addresses, defaultRoute, "")

func fromSameNetwork(c *Change) {
	c.Host.Gateway, c.Host.Peer = netip.Addr{}, netip.MustParseAddrPort("192.0.2.200:5")
}

func routedOverIPv6(c *Change) {
	overIPv6(c)
	both(add(addresses, "\nip addr replace 2001:db8::1/128\nip -6 route replace default via fe80::1"))(c)
	c.Login.ByName, c.Host.Gateway = false, netip.MustParseAddr("fe80::1")
}

var routeCases = []ruleCase{
	{"the lease made static", "", []edit{leased, remove(dhcpcd), networkd(staticNetwork + "Gateway=192.0.2.1\n")}},
	{"the lease made static without a gateway", "route", []edit{leased, remove(dhcpcd), networkd(staticNetwork)}},
	{"gateway removed", "route", []edit{routed, replace(addresses, defaultRoute, "")}},
	{"an unused gateway removed", "", []edit{routed, replace(addresses, defaultRoute, ""), func(c *Change) {
		c.Host.Gateway, c.Host.Peer = netip.Addr{}, netip.MustParseAddrPort("192.0.2.7:5")
	}}},
	{"another gateway", "route?", []edit{routed, replace(addresses, "via 192.0.2.1", "via 192.0.2.2")}},
	{"the gateway outside of the prefix", "route", []edit{routed, replace(addresses, "/24", "/32")}},
	{"the gateway on the link", "", []edit{routed, networkd("[Network]\nAddress=192.0.2.10/32\n[Route]\nGateway=192.0.2.1\nGatewayOnLink=true\n")}},
	{"a route only to us", "", []edit{routed, replace(addresses, "default", `"198.51.100.0/24"`)}},

	{"a full tunnel beside our gateway", "route: traffic from 192.0.2.10", []edit{routed, fullTunnel}},
	{"a full tunnel beside DHCP", "route", []edit{leased, fullTunnel}},
	{"a full tunnel before, too", "", []edit{routed, both(fullTunnel)}},
	{"a full tunnel, and we are next door", "", []edit{leased, fromSameNetwork, fullTunnel}},
	{"a full tunnel and a route to us", "", []edit{routed, fullTunnel, add(addresses, "ip route add 198.51.100.7 via 192.0.2.1")}},
	{"a narrower prefix leaves us out", "route: through its own network", []edit{fromSameNetwork, replace(addresses, "/24", "/25")}},
	{"a narrower prefix in a tunnel", "", []edit{over("wg0"), fromSameNetwork, replace(addresses, "/24", "/25")}},
	{"a more specific route elsewhere", "route?: use the gateway 192.0.2.2 instead of the gateway 192.0.2.1", []edit{
		routed, add(addresses, "ip route add 198.51.100.0/24 via 192.0.2.2"),
	}},
	{"a route to another network", "", []edit{routed, add(addresses, "ip route add 10.0.0.0/8 via 192.0.2.2")}},
	{"only an IPv6 gateway is left", "route", []edit{routed, noGateway, add(addresses, "\nip -6 route add default via fe80::1")}},
	{"only a blackhole is left", "route", []edit{routed, noGateway, add(addresses, "\nip route add blackhole 10.0.0.0/8")}},
	{"a default route without a gateway", "route?", []edit{routed, replace(addresses, "via 192.0.2.1", "dev eth0")}},
	{"onlink in a script", "", []edit{routed, replace(addresses, "/24", "/32"), replace(addresses, defaultRoute, defaultRoute+" onlink")}},
	{"a route to the gateway", "", []edit{routed, replace(addresses, "/24", "/32"), add(addresses, "ip route replace 192.0.2.1 dev eth0")}},
	{"the gateway as a peer", "", []edit{routed, networkd("[Network]\nGateway=192.0.2.1\n[Address]\nAddress=192.0.2.10/32\nPeer=192.0.2.1/32\n")}},
	{"the gateway from DHCP", "route?", []edit{routed, noGateway, add(dhcpcd, "")}},
	{"the gateway from BGP", "route?", []edit{routed, noGateway, add(unitsFolder+"bird.service", "")}},
	{"the gateway from a service", "route?", []edit{routed, noGateway, unit("a.service", "ExecStart=/bin/ip route add default via 192.0.2.1")}},
	{"a service sets another route", "route", []edit{routed, noGateway, unit("a.service", "ExecStart=/bin/ip route add 10.0.0.0/8 via 192.0.2.100")}},
	{"a service only pings the gateway", "route", []edit{routed, noGateway, unit("a.service", "ExecStart=/bin/ping 192.0.2.1")}},
	{"the IPv6 gateway removed", "route?", []edit{routedOverIPv6, replace(addresses, "ip -6 route", "true")}},
	{"the gateway removed with the address", "address", []edit{routed, remove(addresses)}},
	{"the gateway removed, over Tailscale SSH", "", []edit{routed, noGateway, overTailscaleSSH}},
	{"an unused DHCP client removed", "", []edit{formerly(dhcpcd, "")}},
	{"a lease from a client that we don't know", "", []edit{leased, both(remove(dhcpcd))}},
}

func TestRouteRules(t *testing.T) { check(t, routeCases) }
