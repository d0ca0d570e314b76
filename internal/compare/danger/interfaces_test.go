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

const bridgeUnit = unitsFolder + "br0-netdev.service"

func overBridge(c *Change) {
	bridge("eth0")(c)
	both(addressOnBridge)(c)
	over("br0")(c)
}

// networkdBridge moves our address to a bridge whose ports meet a condition.
func networkdBridge(condition string) edit {
	return func(c *Change) {
		networkd("[Match]\nName=br0\n[Network]\nAddress=192.0.2.10/24\n")(c)
		add(networkFolder+"br0.netdev", "[NetDev]\nKind=bridge\nName=br0")(c)
		add(networkFolder+"20-port.network", "[Match]\n"+condition+"\n[Network]\nBridge=br0")(c)
	}
}

func linkFile(name, condition, setting string) edit {
	return add(networkFolder+name+".link", "[Match]\n"+condition+"\n[Link]\n"+setting)
}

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

	{"a bridge of networkd", "", []edit{networkdBridge("Name=eth0")}},
	{"a bridge of networkd with a missing card", "address: would move to br0", []edit{networkdBridge("Name=eth9")}},
	{"a bridge of a new VLAN", "address?: from eth0 to br0", []edit{bridge("vlan5"), addressOnBridge, add(unitsFolder+"vlan5-netdev.service", "")}},
	{"a bridge of a new VLAN of networkd", "address?", []edit{networkdBridge("Name=vlan5"), add(networkFolder+"a.netdev", "[NetDev]\nName=vlan5")}},
	{"the address stays on the port of a bond", "address: eth0 would become a port of bond0", []edit{networkd(staticNetwork + "Bond=bond0\n")}},
	{"the address on both the port and the bridge", "", []edit{bridge("eth0"), addressOn("br0", "192.0.2.10/24")}},
	{"the address was on a port before", "", []edit{onlyOnEth0, both(bridge("eth0"))}},
	{"the address on a second interface too", "", []edit{onlyOnEth0, addressOn("dummy0", "192.0.2.10/32")}},
	{"the address set by local commands", "", []edit{
		onlyOnEth0, remove(addresses), add(unitsFolder+"network-local-commands.service", "ip addr add 192.0.2.10/24 dev eth0"),
	}},
	{"the address moves, and the rule doesn't", "firewall address?", []edit{onlyOnEth0, addressMovesTo("eth0.5")}},
	{"the route to us uses another interface", "", []edit{bridge("eth0"), func(c *Change) { c.Host.Via = []string{"eth0", "eth1"} }}},
	{"our bridge dissolved", "", []edit{overBridge, remove(bridgeUnit), remove(unitsFolder + "network-addresses-br0.service"), addressOn("eth0", "192.0.2.10/24")}},
	{"our bridge with DHCP dissolved", "address?", []edit{bridge("eth0"), leased, over("br0"), remove(bridgeUnit), add(dhcpcd, "allowinterfaces eth0")}},
	{"our leased card joins a bridge without a rule", "firewall address?", []edit{onlyOnEth0, leased, bridge("eth0")}},
	{"our leased card may join a bridge", "firewall?", []edit{onlyOnEth0, leased, networkd("[Match]\nDriver=e1000\n[Network]\nBridge=br0\n")}},
	{"an earlier file may match", "", []edit{both(networkd(staticNetwork)), add(networkFolder+"05.network", "[Match]\nDriver=veth")}},
	{"the first of three files matches", "address", []edit{both(networkd(staticNetwork)), add(networkFolder+"05.network", ""), add(networkFolder+"06.network", "")}},
	{"our file seemed shadowed before, too", "", []edit{networkd(staticNetwork), both(add(networkFolder+"05.network", ""))}},

	{"the port of our bridge renamed", "interface-name: to wan, and the configuration of br0", []edit{overBridge, named(myMAC, "wan")}},
	{"the port renamed in the bridge too", "", []edit{overBridge, named(myMAC, "wan"), replace(bridgeUnit, "eth0", "wan")}},
	{"an unused card renamed", "", []edit{over("eth1"), named(myMAC, "wan")}},
	{"the second card renamed", "interface-name: the address 192.0.2.10", []edit{
		named(myMAC, "wan"), func(c *Change) { c.Host.Cards["eno1"] = Card{MAC: "02:00:00:00:00:02"} },
	}},
	{"renamed, and the address follows", "", []edit{named(myMAC, "wan"), addressMovesTo("wan")}},
	{"renamed, and the address removed", "address", []edit{named(myMAC, "wan"), remove(addresses)}},
	{"renamed, and the port closed", "firewall", []edit{leased, named(myMAC, "wan"), iptables("")}},
	{"renamed, and the lease made static", "", []edit{leased, remove(dhcpcd), named(myMAC, "wan"), addressOn("wan", "192.0.2.10/24"+defaultRoute)}},
	{"renamed, with a DHCP client that we don't know", "", []edit{leased, both(remove(dhcpcd)), named(myMAC, "wan")}},
	{"a link file drops the alternative name", "interface-name", []edit{
		both(networkd("[Match]\nName=enp0s3\n[Network]\nAddress=192.0.2.10/24\n")), named(myMAC, "wan"),
	}},
	{"a link file keeps the alternative name", "", []edit{
		both(networkd("[Match]\nName=enp0s3\n[Network]\nAddress=192.0.2.10/24\n")), named(myMAC, "wan\nAlternativeNamesPolicy=path"),
	}},
	{"another naming scheme", "interface-name?", []edit{add(kernelParams, "net.naming-scheme=v255")}},
	{"the driver blacklisted before, too", "", []edit{both(add(modprobeConf, "blacklist e1000"))}},

	{"the rule for our bridge removed", "firewall", []edit{overBridge, iptables("iptables -A nixos-fw -i eth0 -j ACCEPT")}},
	{"the address is on a dummy interface", "", []edit{onlyOnEth0, both(addressMovesTo("dummy0"))}},
	{"the port renamed, and given the address", "", []edit{overBridge, named(myMAC, "wan"), addressOn("wan", "192.0.2.10/24")}},
	{"the port renamed, and the bridge dissolved", "address?", []edit{bridge("eth0"), leased, over("br0"), named(myMAC, "wan"), remove(bridgeUnit)}},
	{"renamed, and the address is on a dummy interface", "", []edit{both(addressMovesTo("dummy0")), named(myMAC, "wan")}},
	{"renamed, and we don't need its DHCP", "", []edit{remove(addresses), both(add(dhcpcd, "allowinterfaces eth0")), named(myMAC, "wan")}},
	{"the second port of our bridge renamed", "interface-name", []edit{
		bridge("eno1"), overBridge, named(myMAC, "wan"), func(c *Change) { c.Host.Cards["eno1"] = Card{MAC: "02:00:00:00:00:02"} },
	}},
}

func TestInterfaceRules(t *testing.T) { check(t, interfaceCases) }

func TestCardMatches(t *testing.T) {
	card := Card{MAC: "02:00:00:00:00:0a", AltNames: []string{"enp0s3"}}
	for _, tt := range []struct {
		name, condition string
		want            match
	}{
		{"eth0", "", yes},
		{"eth0", "Name=wl* eth*", yes},
		{"eth0", "Name=enp0s3", yes},
		{"eth0", "Name=eth1\nType=ether", no},
		{"eth0", "Name=!eth1", maybe},
		{"eth0", "Name=", yes},
		{anyInterface, "Name=eth0", maybe},
		{"eth0", "OriginalName=eth0", yes},
		{"eth0", "OriginalName=eth1", no},
		{"ens3", "OriginalName=*", yes},
		{"ens3", "OriginalName=eth*", yes},
		{"ens3", "OriginalName=eth1", maybe},
		{"ens3", "OriginalName=ens3", maybe},
		{"ens3", "OriginalName=ens4", no},
		{"ens3", "PermanentMACAddress=02-00-00-00-00-0A", yes},
		{"ens3", "MACAddress=02:00:00:00:00:0b", no},
		{"ens3", "Type=wlan", no},
		{"ens3", "WLANInterfaceType=station", no},
		{"wlan0", "Type=wlan", maybe},
		{"wlan0", "WLANInterfaceType=station", maybe},
		{"ens3", "Name=ens3\nPath=pci-*", maybe},
	} {
		if got := card.matches(tt.name, "[Match]\n"+tt.condition+"\n[Link]\nName=other"); got != tt.want {
			t.Errorf("%q for %s: expected %v, got %v", tt.condition, tt.name, tt.want, got)
		}
	}
	if got := (Card{}).matches("eth0", "[Match]\nMACAddress="+myMAC); got != maybe {
		t.Errorf("an unknown MAC address: expected maybe, got %v", got)
	}
}

func TestNameAfterTheNextBoot(t *testing.T) {
	kernelNames := add(kernelParams, "net.ifnames=0")
	for _, tt := range []struct {
		name, current string
		want          string // with a question mark if it is uncertain
		edits         []edit
	}{
		{"udev by the kernel's name", "eth0", "wan", []edit{add(udevRules, "\n"+`KERNEL=="eth0", NAME="wan"`)}},
		{"udev by the driver", "eth0", "wan?", []edit{add(udevRules, `DRIVERS=="e1000", NAME="wan"`)}},
		{"udev for another card", "eth0", "eth0", []edit{add(udevRules, `ATTR{address}=="02:00:00:00:00:02", NAME="wan"`)}},
		{"a udev rule commented out", "eth0", "eth0", []edit{add(udevRules, `# KERNEL=="eth0", NAME="wan"`)}},
		{"a link file by the driver", "eth0", "wan?", []edit{linkFile("10", "Driver=e1000", "Name=wan")}},
		{"a link file after systemd's own", "eth0", "eth0", []edit{linkFile("wan", "Type=ether", "Name=wan")}},
		{"a link file instead of systemd's own", "eth0", "wan", []edit{linkFile("99-default", "Type=ether", "Name=wan")}},
		{"an earlier link file without a name", "eth0", "eth0", []edit{linkFile("05", "Type=ether", "MTUBytes=9000"), named(myMAC, "wan")}},
		{"a link file for another card first", "eth0", "wan", []edit{linkFile("05", "OriginalName=eth1", "Name=lan"), named(myMAC, "wan")}},
		{"a policy for names", "eth0", "enp0s3?", []edit{predictableNames, linkFile("10", "Type=ether", "NamePolicy=mac")}},
		{"the file that gave the name removed", "wan", "enp0s3", []edit{both(linkFile("10", "OriginalName=eth0", "Name=wan")), remove(networkFolder + "10.link")}},
		{"a file without effect removed", "eth0", "eth0", []edit{both(named(myMAC, "wan")), remove(networkFolder + "10-wan.link")}},
		{"a file without effect stays", "eth0", "eth0", []edit{both(named(myMAC, "wan")), predictableNames}},
		{"a chosen name and another scheme", "wan", "wan", []edit{both(named(myMAC, "wan")), add(kernelParams, "net.naming_scheme=v255")}},
		{"the kernel's names", "ens3", "eth0", []edit{kernelNames}},
		{"the kernel's names for two cards", "ens3", "eth0?", []edit{kernelNames, addressOn("eth1", "10.0.0.1/8")}},
		{"the kernel's name is in use already", "eth1", "eth1", []edit{kernelNames}},
		{"no predictable name is known", "eth0", "eth0?", []edit{predictableNames, func(c *Change) { c.Host.Cards["eth0"] = Card{} }}},
		{"an unknown card", "ens3", "ens3", []edit{kernelNames, func(c *Change) { c.Host.Cards = nil }}},
		{"a container", "eth0", "eth0", []edit{predictableNames, inContainer}},
		{"a bridge", "br0", "br0", []edit{overBridge, kernelNames}},
		{"a tunnel", "wg0", "wg0", []edit{kernelNames}},
		{"an initrd without the driver", "eth0", "enp0s3?", []edit{pinned, predictableNames, initrd(func(i *Initrd) { i.Modules = nil })}},
		{"an initrd with the link file", "eth0", "enp0s3?", []edit{pinned, predictableNames, initrd(func(i *Initrd) { i.LinkFiles = []string{"40-eth0.link"} })}},
	} {
		c := usual()
		c.Host.Cards = map[string]Card{tt.current: c.Host.Cards["eth0"]}
		for _, e := range tt.edits {
			e(c)
		}
		got, certain := c.nextName(tt.current)
		if !certain {
			got += "?"
		}
		if got != tt.want {
			t.Errorf("%s: expected %s, got %s", tt.name, tt.want, got)
		}
	}
}
