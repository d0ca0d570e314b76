package danger

import (
	"net/netip"
	"testing"
)

const (
	dhcpcd        = unitsFolder + "dhcpcd.service"
	tunnel        = unitsFolder + "wg-quick-wg0.service"
	defaultRoute  = "\nip -4 route replace default proto static via 192.0.2.1"
	openUDP       = "ip46tables -A nixos-fw -p udp --dport 51820 -j nixos-fw-accept\n"
	staticNetwork = "[Match]\nName=eth0\n[Network]\nAddress=192.0.2.10/24\n"
)

func leased(c *Change) {
	remove(addresses)(c)
	both(add(dhcpcd, ""))(c)
	c.Host.Leased, c.Host.Gateway = true, netip.MustParseAddr("192.0.2.1")
}

func addressOn(name, address string) edit {
	return add(unitsFolder+"network-addresses-"+name+".service", "\nip addr replace "+address)
}

// addressMovesTo gives our static address to another interface.
func addressMovesTo(name string) edit {
	return func(c *Change) {
		remove(addresses)(c)
		addressOn(name, "192.0.2.10/24")(c)
	}
}

var addressByHand = unit("a.service", "ExecStart=/bin/ip addr add 192.0.2.10/24 dev eth0")

var networkCases = []ruleCase{
	{"another address", "address", []edit{replace(addresses, ".10/", ".11/")}},
	{"no address", "address", []edit{remove(addresses)}},
	{"DHCP instead", "address?", []edit{remove(addresses), add(unitsFolder+"dhcpcd.service", "")}},
	{"DHCP on another card", "address", []edit{remove(addresses), add(unitsFolder+"dhcpcd.service", "denyinterfaces lo eth0")}},
	{"networkd instead", "", []edit{networkd("[Match]\nName=en* eth*\n[Network]\nAddress=192.0.2.10/24\n")}},
	{"WireGuard removed", "address", []edit{
		both(remove(addresses)), both(add(unitsFolder+"wg-quick-wg0.service", "Address = 192.0.2.10/32")), over("wg0"),
		remove(unitsFolder + "wg-quick-wg0.service"), add(unitsFolder+"dhcpcd.service", ""),
	}},
	{"WireGuard's settings become a secret", "address?", []edit{
		both(remove(addresses)), both(add(unitsFolder+"wg-quick-wg0.service", "Address = 192.0.2.10/32")), over("wg0"),
		replace(unitsFolder+"wg-quick-wg0.service", "Address = 192.0.2.10/32", "wg-quick up /run/secrets/wg0.conf"),
	}},

	{"our address on a missing card", "missing-interface", []edit{networkd("[Match]\nName=enp1s0\n[Network]\nAddress=192.0.2.10/24\n")}},
	{"the same with NixOS's scripts", "missing-interface", []edit{
		remove(addresses), add(unitsFolder+"network-addresses-ens3.service", "ip addr replace 192.0.2.10/24"),
		add(udevRules, `KERNEL=="ens3", RUN+="sysctl"`), add(networkFolder+"40-ens3.link", "[Match]\nOriginalName=ens3\n[Link]"),
	}},
	{"an alternative name", "", []edit{networkd("[Match]\nName=enp0s3\n[Network]\nAddress=192.0.2.10/24\n")}},
	{"a renamed card", "", []edit{networkd("[Match]\nName=eth7\n[Network]\nAddress=192.0.2.10/24\n"), add(networkFolder+"10.link", "[Link]\nName=eth7")}},
	{"a new bridge", "address?", []edit{networkd("[Match]\nName=br0\n[Network]\nAddress=192.0.2.10/24\n")}},
	{"DHCP on a missing card", "missing-interface", []edit{both(remove(addresses)), both(add(unitsFolder+"dhcpcd.service", "")), add(unitsFolder+"dhcpcd.service", "allowinterfaces ens3")}},
	{"a second card that is missing", "", []edit{add(unitsFolder+"network-addresses-eth1.service", "ip addr replace 10.0.0.1/8")}},

	{"another address beside cloud-init", "address?", []edit{both(add(unitsFolder+"cloud-init.service", "")), replace(addresses, ".10/", ".11/")}},

	{"DHCP off", "address", []edit{leased, remove(dhcpcd)}},
	{"DHCP only for IPv6", "address", []edit{leased, remove(dhcpcd), networkd("[Match]\nName=eth0\n[Network]\nDHCP=ipv6\n")}},
	{"another DHCP client", "", []edit{leased, remove(dhcpcd), networkd("[Match]\nKind=!*\nType=ether\n[Network]\nDHCP=yes\n")}},
	{"DHCP on a bridge", "address?", []edit{leased, bridge("eth0"), add(dhcpcd, "denyinterfaces eth0")}},

	{"another address beside DHCP", "address: would become 192.0.2.11 To change", []edit{
		replace(addresses, ".10/", ".11/"), addressOn("eth0", "192.0.2.11/24"), add(dhcpcd, ""),
	}},
	{"only an IPv6 address is left", "address: would be removed", []edit{remove(addresses), addressOn("eth0", "2001:db8::1/64")}},
	{"only the second address is left", "address: would be removed", []edit{both(addressOn("eth0", "10.0.0.1/8")), replace(addresses, "192.0.2.10/24", "")}},
	{"only another interface has an address", "address: 192.0.2.10 on eth0", []edit{remove(addresses), addressOn("br0", "10.0.0.1/8")}},
	{"another address on a name with a dash", "address: would become", []edit{
		over("br-lan"), both(addressMovesTo(`br\x2dlan`)), replace(unitsFolder+`network-addresses-br\x2dlan.service`, ".10/", ".11/"),
	}},
	{"another address on all but one card", "address: would become", []edit{networkd("[Match]\nName=!eth1\n[Network]\nAddress=192.0.2.11/24\n")}},
	{"another address on any card", "address: would become", []edit{networkd("[Network]\nAddress=192.0.2.11/24\n")}},
	{"another address in the tunnel", "address", []edit{overWireGuard, replace(tunnel, "2.10", "2.11")}},
	{"the address from a service", "address?: a service of your own", []edit{remove(addresses), addressByHand}},
	{"the address removed, over Tailscale SSH", "", []edit{overTailscaleSSH, remove(addresses)}},
	{"networkd masked", "address", []edit{both(networkd(staticNetwork)), formerly(unitsFolder+networkdUnit, ""), mask(networkdUnit)}},
	{"networkd without DHCP", "address", []edit{leased, remove(dhcpcd), networkd("[Network]\nDHCP=no\n")}},
	{"dhcpcd without IPv4", "address", []edit{leased, add(dhcpcd, "noipv4")}},
	{"dhcpcd without IPv4 on another card", "", []edit{leased, add(dhcpcd, "interface eth1\nnoipv4")}},
	{"NetworkManager instead of dhcpcd", "", []edit{leased, remove(dhcpcd), add(unitsFolder+"NetworkManager.service", "")}},
	{"DHCP off, and the address is no lease", "", []edit{both(remove(addresses)), formerly(dhcpcd, "")}},
	{"DHCP off, and the address is from a router", "route?", []edit{leased, overIPv6, remove(dhcpcd), func(c *Change) { c.Login.ByName = false }}},
	{"a service sets the leased address, but no route", "route", []edit{leased, remove(dhcpcd), addressByHand}},

	{"our address on a missing card, beside DHCP", "missing-interface: for ens3, but this host has only eth0, enp0s3", []edit{
		addressMovesTo("ens3"), add(dhcpcd, ""),
	}},
	{"our lease on missing cards, beside a tunnel", "route missing-interface: for ens3, ens4, but", []edit{
		leased, add(dhcpcd, "allowinterfaces ens4 ens3 ens4"), add(tunnel, ""),
	}},
	{"a missing card beside DHCP everywhere", "", []edit{leased, addressOn("ens3", "10.0.0.1/8")}},
	{"a missing card beside DHCP on ours", "", []edit{leased, addressOn("ens3", "10.0.0.1/8"), add(dhcpcd, "allowinterfaces eth0")}},
	{"the card seemed missing before, too", "", []edit{both(addressMovesTo("ens3"))}},
	{"our address on a new VLAN", "address?", []edit{addressMovesTo("eth0.5")}},
	{"our address on a virtual card", "address?", []edit{addressMovesTo("eth5"), add(unitsFolder+"eth5-netdev.service", "")}},
	{"the host lists no interfaces", "", []edit{leased, addressMovesTo("ens3"), func(c *Change) { c.Host.Interfaces = nil }}},
	{"udev gives our card the new name", "", []edit{addressMovesTo("eth5"), add(udevRules, `ATTR{address}=="`+myMAC+`", NAME="eth5"`)}},
	{"a missing card beside an old link file", "missing-interface", []edit{both(named("02:00:00:00:00:02", "wan")), addressMovesTo("ens3")}},
	{"a missing card and another kernel parameter", "missing-interface", []edit{addressMovesTo("ens3"), add(kernelParams, "quiet")}},
	{"predictable names bring the new name", "", []edit{predictableNames, addressMovesTo("enp0s3"), func(c *Change) { c.Host.Interfaces = []string{"eth0"} }}},
	{"our bridge keeps its port", "", []edit{overBridge}},
	{"our bridge seemed empty before, too", "", []edit{bridge("eth9"), both(addressOnBridge), over("br0")}},
	{"our bridge's port gets its predictable name", "", []edit{
		overBridge, predictableNames, replace(bridgeUnit, "eth0", "enp0s3"), func(c *Change) { c.Host.Interfaces = []string{"eth0"} },
	}},
}

func TestNetworkRules(t *testing.T) { check(t, networkCases) }
