package danger

import (
	"strings"
	"testing"
)

func nft(rule string) edit {
	return func(c *Change) {
		delete(c.New.Files, firewall)
		c.New.Files[nftables] = "table inet nixos-fw {\nchain rpfilter {\ntype filter hook prerouting priority mangle; policy drop;\nfib saddr oif exists accept\n}\n" +
			"chain input {\ntype filter hook input priority filter; policy drop;\niifname { \"lo\" } accept comment \"trusted\"\n" +
			"ct state vmap {\nestablished : accept,\nnew : jump input-allow,\n}\n}\nchain input-allow {\n" + rule +
			"\nmeta l4proto . th dport @temp-ports accept\nicmp type echo-request accept\nip6 daddr fe80::/64 udp dport 546 accept\n}\n}\n"
	}
}

func inputChain(rules string) edit {
	return add(nftables, "define web = { 80, 443 }\ntable inet mine {\nchain ssh { tcp dport 22 accept; }\nchain back { return; }\n"+
		"chain input {\ntype filter hook input priority 0;\nct state established, related accept\n"+rules+"\n}\n}")
}

var nftablesCases = []ruleCase{
	{"nftables closed", "firewall", []edit{nft("tcp dport { 80, 443 } accept")}},
	{"nftables for another network", "firewall", []edit{nft("ip saddr 10.0.0.0/8 tcp dport 22 accept")}},
	{"nftables open", "", []edit{nft("tcp dport { 20-25, 80 } accept")}},
	{"nftables for our interface", "", []edit{nft(`iifname { "lo", "eth0" } accept`)}},
	{"nftables with a set", "firewall?", []edit{nft("ip saddr @admins tcp dport ssh accept")}},
	{"nftables with a negation", "", []edit{nft("iifname != wg0 tcp dport 22 accept")}},

	{"a chain ends in drop", "firewall", []edit{inputChain("tcp dport $web accept\ncounter drop")}},
	{"accepted before the drop", "", []edit{inputChain("tcp dport {\n80, # web\n22\n} accept\ncounter drop")}},
	{"accepted after the drop", "firewall", []edit{inputChain("log prefix \"no accept\" reject\ntcp dport 22 accept")}},
	{"accepted in another chain", "", []edit{inputChain("jump ssh\ndrop")}},
	{"returned to the drop", "firewall", []edit{inputChain("jump back\ndrop")}},
	{"gone past the drop", "", []edit{inputChain("goto back\ndrop")}},
	{"accepted by a map", "", []edit{inputChain("iifname vmap { lo : drop, \"eth0\" : jump ssh }\ndrop")}},
	{"others dropped", "", []edit{inputChain("ip saddr != 198.51.100.0/24 drop\nudp dport 22 drop\nmeta nfproto ipv6 drop\nct state invalid drop")}},
	{"accepted by a concatenation", "firewall?", []edit{inputChain("ip saddr . tcp dport { 198.51.100.7 . 22 } accept\ndrop")}},
	{"rules from a secret", "firewall?", []edit{inputChain("drop"), add(nftables, `include "/run/rules"`)}},

	{"an unreadable nftables rule edited", "firewall?: `ip saddr @new accept`", []edit{both(nft("ip saddr @old accept")), replace(nftables, "@old", "@new")}},
	{"a queue decides", "firewall?: `queue num 1`", []edit{nft("queue num 1")}},
	{"a rule added by a command", "firewall?: `add rule", []edit{nft(""), add(nftables, "add rule inet nixos-fw input accept")}},
	{"a rate limit after our rule", "", []edit{both(nft("ip saddr @bad drop\naccept\nlimit rate 1/second drop")), replace(nftables, "1/second", "2/second")}},
	{"open for our IPv6 network", "", []edit{overIPv6, nft("meta nfproto ipv6 ip6 saddr 2001:db8::2 ip6 daddr 2001:db8::1 ip6 nexthdr tcp accept")}},
}

func TestNFTablesRules(t *testing.T) { check(t, nftablesCases) }

func inputTable(name, rules string) string {
	return "table " + name + " {\nchain input {\ntype filter hook input priority 0;\n" + rules + "\n}\n}\n"
}

// Our connection goes from 198.51.100.7 to port 22 of 192.0.2.10, on eth0.
func TestNFTablesConditions(t *testing.T) {
	h := usual().Host
	for want, conditions := range map[match][]string{
		yes: {
			"tcp dport 22", "tcp dport == 22", "tcp dport eq ssh", "tcp dport ne 80", "tcp dport != { 80, 443 }", "th dport 22-23", "tcp dport $ours",
			"iif eth0", `meta iifname "eth*"`, `iifname { "lo", "eth0" }`, "meta l4proto { udp, tcp }", "ip protocol tcp", "meta nfproto ipv4",
			"ip saddr 198.51.100.7", "ip daddr 192.0.2.10", "ct state related, new", "ct state related , new", "tcp dport \\\n22",
			"counter packets 0 bytes 0", `log prefix "accept" level info`,
		},
		no: {
			"tcp dport 23", "tcp dport != 22", "tcp dport ne 22", "tcp dport { 80, # 22\n443 }", "udp dport 22", "udp sport 53", "icmp type echo-request",
			"iif lo", "ip protocol icmp", "meta nfproto ipv6", "ip saddr 192.0.2.10", "ip daddr 198.51.100.7", "ip6 saddr != ::1", "ct state invalid",
			"iif lo tcp dport 22", "ip saddr @bad tcp dport 80", "limit rate 1/second tcp dport 80",
		},
		maybe: {
			"iifname @wan", "iifname != $undefined", "tcp dport < 1024", "ct state and new != 0", "tcp sport 22", "tcp dport 20 - 25",
			"ip saddr 10.0.0.0 - 200.0.0.0", "limit rate over 1/second", "iifname . tcp dport { eth0 . 22 }", "add @seen { ip saddr limit rate over 1/second }",
			"meter flood { iifname limit rate over 1/second }", "fib daddr type local",
		},
	} {
		for _, condition := range conditions {
			if got := h.throughNFTables("define ours = { 22, 80 }\n" + inputTable("inet a", condition+" drop")).blocks; got != want {
				t.Errorf("%q: expected %v, got %v", condition, want, got)
			}
		}
	}
}

func TestNFTablesRulesets(t *testing.T) {
	input := func(rules string) string { return inputTable("inet a", rules) }
	closed := input("policy drop")
	for _, tt := range []struct {
		name, ruleset string
		blocks        match
	}{
		{"a policy to accept", input("policy accept; tcp dport 22 drop"), yes},
		{"a return to the policy", input("policy drop; return; accept"), yes},
		{"continue", input("continue; drop"), yes},
		{"a rule without a verdict", input("tcp dport 22 counter; drop"), yes},
		{"a later table accepts", closed + inputTable("inet b", "accept"), yes},
		{"an earlier table accepts", input("accept") + inputTable("inet b", "drop"), yes},
		{"a table without a family", inputTable("filter", "drop"), yes},
		{"a table for IPv6", inputTable("ip6 filter", "drop"), no},
		{"beside a table for bridges", inputTable("bridge a", "accept") + closed, yes},
		{"beside a chain for forwarding", closed + "table inet a { chain forward { type filter hook forward priority 0; accept; }; }", yes},
		{"a chain extended later", closed + "table inet a { chain input { accept; }; }", no},
		{"a table named again", closed + "table inet a", yes},
		{"a variable in a table", "table inet a { define port = 22; }\n" + input("tcp dport $port drop"), yes},
		{"everything flushed afterwards", closed + "flush ruleset", no},
		{"everything flushed first", "flush ruleset\n" + closed, yes},
		{"the table deleted", closed + "delete table inet a", no},
		{"another table deleted", closed + "delete table inet b", yes},
		{"a chain deleted", closed + "delete chain inet a input", maybe},
		{"a dormant table", closed + "table inet a { flags dormant; }", maybe},
		{"an include in a table", closed + `table inet a { include "/run/more"; }`, maybe},
		{"an include in a chain", input(`include "/run/more"; drop`), maybe},
		{"an include from the store", `include "` + inStore("a", "rules") + "\"\n" + closed, yes},
		{"NixOS's deletions", "include \"/var/lib/nftables/deletions.nft\"\n" + closed, yes},
		{"a jump to an unknown chain", input("jump other; drop"), maybe},
		{"a jump to a set", "table inet a { set other { type ipv4_addr; }; }\n" + input("jump other; drop"), maybe},
		{"a loop", input("jump input; drop"), maybe},
		{"two jumps to one chain", "table inet a { chain count { counter; }; }\n" + input("jump count; jump count; drop"), yes},
		{"a map without our port", input("tcp dport vmap { 80 : accept, }; drop"), yes},
		{"a map for another interface", input("iif lo tcp dport vmap { 22 : accept }; drop"), yes},
		{"a map with an unknown key", input("tcp dport vmap { $port : accept, 80 : accept }; drop"), maybe},
		{"a named map", input("tcp dport vmap @ports; drop"), maybe},
		{"unfinished statements", closed + "define a\ntable inet b { chain; }\ntable inet c {", yes},
	} {
		if got := usual().Host.throughNFTables(tt.ruleset).blocks; got != tt.blocks {
			t.Errorf("%s: expected %v, got %v", tt.name, tt.blocks, got)
		}
	}
}

func TestAnNFTablesListThatIsCutOff(t *testing.T) {
	for text, want := range map[string]string{"": "", "22,": "22", "{ 22, 80": "22 80"} {
		if items, rest := new(nftRuleset).list(strings.Fields(text)); strings.Join(items, " ") != want || len(rest) > 0 {
			t.Errorf("%q: got %q, and %q is left", text, items, rest)
		}
	}
}

func (h Host) throughNFTables(text string) filtering { return parseNFTables(text).filter(&h) }
