package danger

import (
	"net/netip"
	"strings"
	"testing"
)

var firewallCases = []ruleCase{
	{"nothing", "", nil},
	{"port closed", "firewall", []edit{iptables("")}},
	{"port open on another interface", "firewall", []edit{iptables("ip46tables -A nixos-fw -p tcp --dport 22 -j nixos-fw-accept -i wg0")}},
	{"port open for another network", "firewall", []edit{iptables("iptables -A nixos-fw -p tcp -s 10.0.0.0/8 --dport 22 -j nixos-fw-accept")}},
	{"port open for IPv6 only", "firewall", []edit{iptables("ip6tables -A nixos-fw -p tcp --dport 22 -j nixos-fw-accept")}},
	{"port dropped first", "firewall", []edit{add(firewall, "iptables -I INPUT 1 -p tcp --dport 22 -j DROP")}},
	{"others dropped first", "", []edit{add(firewall, "iptables -I INPUT ! -s 198.51.100.0/24 -p tcp --dport 22 -j DROP")}},
	{"rate limit", "firewall?", []edit{add(firewall, "iptables -I INPUT -p tcp --dport 22 -m recent --update --hitcount 9 -j DROP")}},
	{"trusted interface", "", []edit{iptables("ip46tables -A nixos-fw -i eth+ -j nixos-fw-accept")}},
	{"range", "", []edit{iptables("ip46tables -A nixos-fw -p tcp --dport 20:25 -j nixos-fw-accept")}},
	{"our network", "", []edit{iptables("iptables -A nixos-fw -p tcp -s 198.51.100.0/24 -m multiport --dports ssh,80 -j ACCEPT")}},
	{"a loop", "firewall?", []edit{iptables("for p in 22; do iptables -A nixos-fw -p tcp --dport $p -j nixos-fw-accept; done")}},
	{"another script", "firewall?", []edit{iptables("/nix/store/" + strings.Repeat("a", 32) + "-open-ports")}},
	{"a chain of its own", "firewall?", []edit{iptables("iptables -A nixos-fw -j ssh-guard")}},
	{"no firewall", "", []edit{remove(firewall)}},
	{"closed before, too", "", []edit{both(iptables("")), add(firewall, "# edited")}},
	{"closed, over Tailscale", "", []edit{both(add(unitsFolder+"tailscaled.service", "")), over("tailscale0"), iptables("")}},
	{"closed, over NetBird", "", []edit{over("wt0"), iptables("")}},
	{"closed, over Tailscale SSH", "", []edit{func(c *Change) { c.Host.Server = "tailscaled" }, nft("")}},
	{"closed for both families", "firewall", []edit{overIPv6, iptables("")}},
	{"IPv4 stays open", "firewall?", []edit{overIPv6, iptables("iptables -A nixos-fw -p tcp -s 10.0.0.0/8 --dport 22 -j nixos-fw-accept")}},
	{"closed for all of the node's addresses", "firewall", []edit{withFallback, iptables("")}},
	{"the node's other address may stay open", "firewall?", []edit{withFallback, iptables("ip46tables -A nixos-fw -i wg0 -j nixos-fw-accept")}},

	{"a variable", "firewall?", []edit{iptables("iptables -A nixos-fw -p tcp --dport $port -j ACCEPT")}},
	{"an old variable beside another edit", "", []edit{both(iptables("iptables -A nixos-fw -p tcp --dport $port -j ACCEPT")), add(firewall, "iptables -I INPUT -p tcp --dport 80 -j ACCEPT")}},

	{"a firewall turned on without our port", "firewall: accept port 22,", []edit{iptables(""), func(c *Change) { delete(c.Old.Files, firewall) }}},
	{"closed, and we can't see our connection", "", []edit{unknownConnection, iptables("")}},
	{"closed, and we can't see our interface", "", []edit{iptables(""), func(c *Change) { c.Host.Via = nil }}},
	{"closed, and we can't see our port", "", []edit{
		onlyOnEth0, add(firewall, "iptables -I INPUT -j DROP"), func(c *Change) { c.Host.Local = netip.AddrPort{} },
	}},
	{"closed beside an unused Tailscale", "firewall", []edit{both(add(tailscaled, "")), iptables("")}},
	{"closed, over a Tailscale that isn't NixOS's", "firewall", []edit{over("tailscale0"), iptables("")}},
	{"nftables closes Tailscale's interface too", "firewall", []edit{both(add(tailscaled, "")), over("tailscale0"), nft("")}},
	{"firewalld instead", "firewall?: `firewalld`", []edit{remove(firewall), add(unitsFolder+"firewalld.service", "")}},
	{"closed beside firewalld", "firewall", []edit{nft(""), add(unitsFolder+"firewalld.service", "")}},
	{"seemed closed, and is now unreadable", "", []edit{both(iptables("")), add(firewall, "source /etc/rules")}},
	{"an unreadable rule removed", "firewall", []edit{both(iptables("source /etc/rules")), replace(firewall, "source /etc/rules", "")}},
	{"an unreadable rule edited", "firewall?: `source /etc/new`", []edit{both(iptables("source /etc/old")), replace(firewall, "/old", "/new")}},
	{"an unreadable script rebuilt", "", []edit{both(iptables(inStore("a", "open"))), replace(firewall, inStore("a", "open"), inStore("b", "open"))}},
	{"only unreadable rules are left", "firewall?", []edit{
		both(add(firewall, "iptables -I INPUT -s $bad -j DROP\niptables -I INPUT -s $good -j ACCEPT")), iptables(""),
	}},

	{"an unreadable rule replaced by ours", "", []edit{formerly(firewall, "iptables -I INPUT -j guard")}},
	{"an unreadable rule that is never reached", "", []edit{both(iptables("iptables -A nixos-fw -j guard")), add(firewall, "iptables -A nixos-fw -j other")}},
	{"the rule that refuses the rest edited", "", []edit{both(iptables("iptables -A nixos-fw -j guard")), replace(firewall, "log-refuse", "refuse")}},
	{"open on one of our two interfaces", "firewall?: -i eth1 -j ACCEPT", []edit{
		iptables("iptables -A nixos-fw -i eth1 -j ACCEPT"), func(c *Change) { c.Host.Via = []string{"eth0", "eth1"} },
	}},
}

func TestFirewallRules(t *testing.T) { check(t, firewallCases) }

// Our connection goes from 198.51.100.7 to port 22 of 192.0.2.10, on eth0.
func TestIPTablesConditions(t *testing.T) {
	h := usual().Host
	for want, conditions := range map[match][]string{
		yes: {
			"", "-p tcp", "--protocol TCP", "-p 6", "-p all", "! -p udp", "-w -p tcp -m tcp --syn", "-t filter", "-m comment --comment 'for ssh'",
			"--dport 22", "--dport ssh", "--dport 22:30", "--destination-port 1:22", "-m multiport --dports 80,22", "! --dport 80",
			"-i eth0", "--in-interface eth+", "! -i lo", "-s 198.51.100.7", "--source 10.0.0.1,198.51.100.6/31", "-d 192.0.2.10", "--dst 192.0.2.0/24",
			"-m state --state NEW", "-m conntrack --ctstate ESTABLISHED,NEW", "-p tcp \\\n --dport \"22\"",
		},
		no: {
			"-p udp", "-p icmp", "-t nat", "--table mangle", "--dport 21", "--dport 23:30", "--dport 1:21", "--dport 2222", "--dport https", "! --dport 22", "! --syn",
			"-i eth", "-i eth1", "! -i eth0", "-s 192.0.2.10", "--src 198.51.100.8/31", "-d 198.51.100.7", "--ctstate INVALID",
			"-p udp --dport 22", "-s $admin --dport 80", "--dport 80 -m recent",
		},
		maybe: {"-m limit", "--sport 1000", "-s example.org", "-i $wan", "! -i $wan", "--dport smtp", "--dport ftp:30", "--dport 1:smtp"},
	} {
		for _, condition := range conditions {
			if got := h.throughIPTables("\n#!/bin/sh\niptables -A INPUT " + condition + " -j DROP").blocks; got != want {
				t.Errorf("%q: expected %v, got %v", condition, want, got)
			}
		}
	}
}

func TestIPTablesOrder(t *testing.T) {
	const accept, drop = "iptables -A INPUT -j ACCEPT\n", "iptables -A INPUT -j DROP\n"
	for _, tt := range []struct {
		name, script string
		blocks       match
	}{
		{"accepted first", accept + drop, no},
		{"dropped first", drop + accept, yes},
		{"inserted in front", drop + "iptables --insert INPUT -j ACCEPT", no},
		{"inserted behind our rule", accept + "iptables -I INPUT 2 -j DROP", no},
		{"inserted behind the drop", drop + "iptables -I INPUT 2 -j ACCEPT", yes},
		{"inserted between two rules", "iptables -A INPUT -j LOG\n" + accept + "iptables -I INPUT 2 -j DROP", yes},
		{"IPv6 rules have their own numbers", "ip6tables -A INPUT -j LOG\n" + accept + "iptables -I INPUT 2 -j DROP", no},
		{"inserted behind rules of other programs", accept + "iptables -I INPUT 9 -j DROP", no},
		{"logged, counted and rejected", "iptables -A INPUT -j LOG\niptables -A INPUT -p tcp\niptables -A INPUT -j REJECT --reject-with tcp-reset", yes},
		{"our rule commented out", "# " + accept + "echo closing\n" + drop, yes},
		{"our rule deleted", "iptables -D INPUT -j ACCEPT\n" + drop, yes},
		{"forwarding refused", "iptables -A FORWARD -j DROP", no},
		{"NixOS's chain is only for another card", "iptables -A nixos-fw -j nixos-fw-refuse\niptables -A INPUT -i eth1 -j nixos-fw", no},
		{"NixOS's chain decides nothing", "iptables -A INPUT -j nixos-fw\n" + drop, yes},
		{"called by its store path", inStore("a", "iptables/bin/") + drop, yes},
		{"rules restored from a file", drop + "iptables-restore < /etc/rules", maybe},
	} {
		if got := usual().Host.throughIPTables("\n#!/bin/sh\n" + tt.script).blocks; got != tt.blocks {
			t.Errorf("%s: expected %v, got %v", tt.name, tt.blocks, got)
		}
	}
}

func (h Host) throughIPTables(text string) filtering { return parseIPTables(text).filter(&h) }
