package danger

import (
	"net/netip"
	"testing"
)

func routed(c *Change) {
	both(add(addresses, defaultRoute))(c)
	c.Host.Gateway = netip.MustParseAddr("192.0.2.1")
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
}

func TestRouteRules(t *testing.T) { check(t, routeCases) }
