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
}

func TestNetworkRules(t *testing.T) { check(t, networkCases) }
