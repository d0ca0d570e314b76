package danger

import "testing"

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
}

func TestNFTablesRules(t *testing.T) { check(t, nftablesCases) }
