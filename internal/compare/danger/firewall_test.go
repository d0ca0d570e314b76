package danger

import (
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
}

func TestFirewallRules(t *testing.T) { check(t, firewallCases) }
