package danger

import "testing"

func bridge(port string) edit {
	return add(unitsFolder+"br0-netdev.service", "ip link add name \"br0\" type bridge\nip link set dev \""+port+"\" master \"br0\"")
}

func addressOnBridge(c *Change) {
	remove(addresses)(c)
	add(unitsFolder+"network-addresses-br0.service", "ip addr replace 192.0.2.10/24")(c)
}

var onlyOnEth0 = both(iptables("iptables -A nixos-fw -i eth0 -j ACCEPT"))

func named(mac, name string) edit {
	return add(networkFolder+"10-wan.link", "[Match]\nMACAddress="+mac+"\n[Link]\nName="+name)
}

func predictableNames(c *Change) { c.Old.Files[kernelParams] = "net.ifnames=0" }

var pinned = both(add(networkFolder+"40-eth0.link", "[Match]\nOriginalName=eth0\n[Link]"))

var interfaceCases = []ruleCase{
	{"the address and the rule move to a bridge", "", []edit{onlyOnEth0, bridge("eth0"), addressOnBridge, replace(firewall, "eth0", "br0")}},
	{"the rule stays behind", "firewall", []edit{onlyOnEth0, bridge("eth0"), addressOnBridge}},
	{"the address stays behind", "address", []edit{bridge("eth0")}},
	{"a bridge of a missing card", "address", []edit{bridge("eth9"), addressOnBridge}},
	{"a bridge for guests", "", []edit{bridge("tap0")}},
	{"our bridge loses its port", "missing-interface", []edit{bridge("eth0"), both(addressOnBridge), over("br0"), replace(unitsFolder+"br0-netdev.service", "eth0", "eth9")}},
	{"another host's MAC", "address", []edit{networkd("[Match]\nMACAddress=02:00:00:00:00:02\n[Network]\nAddress=192.0.2.10/24\n")}},
	{"an earlier file may lease our address", "address?", []edit{both(networkd(staticNetwork)), add(networkFolder+"05.network", "[Match]\nType=ether\n[Network]\nDHCP=yes")}},
	{"an earlier file matches", "address", []edit{both(networkd(staticNetwork)), add(networkFolder+"05.network", "[Match]\nType=ether")}},
	{"a later file matches", "", []edit{both(networkd(staticNetwork)), add(networkFolder+"99.network", "[Match]\nType=ether")}},

	{"card renamed", "interface-name", []edit{named(myMAC, "wan")}},
	{"card renamed by udev", "interface-name", []edit{add(udevRules, `ATTR{address}=="`+myMAC+`", NAME="wan"`)}},
	{"another card renamed", "", []edit{named("02:00:00:00:00:02", "wan")}},
	{"the name pinned", "", []edit{named(myMAC, "eth0"), predictableNames}},
	{"renamed, and matched by its MAC", "", []edit{named(myMAC, "wan"), networkd("[Match]\nMACAddress=" + myMAC + "\n[Network]\nAddress=192.0.2.10/24\n")}},
	{"predictable names", "interface-name", []edit{predictableNames}},
	{"predictable names and NixOS's link file", "interface-name?", []edit{pinned, predictableNames}},
	{"predictable names in the initrd", "interface-name", []edit{pinned, predictableNames, initrd(func(*Initrd) {})}},
	{"predictable names and DHCP everywhere", "", []edit{leased, predictableNames}},
	{"predictable names and DHCP by name", "interface-name", []edit{leased, both(add(dhcpcd, "allowinterfaces eth0")), predictableNames}},
	{"predictable names and a firewall by name", "interface-name firewall?", []edit{leased, both(iptables("iptables -A nixos-fw -i eth0 -j ACCEPT")), predictableNames}},
	{"the pin for another card", "interface-name", []edit{both(named(myMAC, "eth0")), replace(networkFolder+"10-wan.link", ":01", ":02")}},
	{"the card's driver blacklisted", "interface-name?", []edit{add(modprobeConf, "blacklist e1000")}},
	{"another driver blacklisted", "", []edit{add(modprobeConf, "blacklist e1000e")}},
	{"the kernel's name stays", "", []edit{add(kernelParams, "net.ifnames=0")}},
}

func TestInterfaceRules(t *testing.T) { check(t, interfaceCases) }
