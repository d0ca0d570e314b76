package danger

import (
	"cmp"
	"fmt"
	"math"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file asks whether a firewall may accept a new connection like ours. Whatever it doesn't understand may accept it.

func closesPort(c *Change) []finding {
	if !c.Host.overSSHD() {
		return nil
	}
	was, is := c.Host.through(c.Old), c.hostAfter().through(c.New)
	unchanged := is.blocks == was.blocks && is.certain == was.certain && slices.Equal(is.unread, was.unread)
	if was.blocks == yes || is.blocks == no || unchanged {
		return nil
	}
	if disablesSSHD(c) != nil || movesSSHD(c) != nil { // the port closes because sshd no longer opens it, and those rules say more
		return nil
	}
	port := c.Host.Local.Port()
	if is.blocks == maybe {
		return doubt(fmt.Sprintf("whether the firewall still accepts port %d: that depends on `%s`", port, cmp.Or(wordAt(is.unread, 0), "another chain")))
	}
	return found(fmt.Sprintf("the firewall would no longer accept port %d, which you are connected to", port),
		fmt.Sprintf("Keep %d in networking.firewall.allowedTCPPorts. To close it, first set the node's `host` or `ssh.port` to another way in, and check that with `deploy-ssh status %s`.", port, c.Node))
}

func (h Host) overSSHD() bool { return h.Server == "sshd" && h.Local.IsValid() && len(h.Via) > 0 }

// filtering is what a firewall does with a connection.
type filtering struct {
	blocks match
	// unread are the rules that may apply to it, and certain is what those do that surely apply.
	unread  []string
	certain fates
}

// apply follows a rule that may send a packet to a fate. ends is what may have become of it so far.
func (f *filtering) apply(ends fates, applies match, fate fates, rule string) fates {
	if applies == yes {
		f.certain |= fate
	} else {
		f.unread = append(f.unread, rule)
		fate |= undecided
	}
	return ends.replace(undecided, fate)
}

// ruleText is a rule as we compare and show it.
func ruleText(rule string) string { return strings.Join(strings.Fields(withoutHashes(rule)), " ") }

// fates is a set of the things that may become of a packet.
type fates int

const (
	accepted fates = 1 << iota
	dropped
	returned
	undecided
	anyFate = accepted | dropped | returned
)

func (f fates) replace(old, new fates) fates {
	if f&old == 0 {
		return f
	}
	return f&^old | new
}

func (f fates) blocks() match {
	if f&dropped != 0 && f != dropped {
		return maybe
	}
	return matchIf(f == dropped)
}

// firewallRules has the parsed rules of a system.
type firewallRules struct {
	iptables  iptablesRules
	nftables  nftRuleset
	firewalld bool
	tailscale bool
}

func parseFirewall(s System) firewallRules {
	return firewallRules{
		iptables:  parseIPTables(s.Files[unitsFolder+"firewall.service"]),
		nftables:  parseNFTables(s.Files[unitsFolder+"nftables.service"]),
		firewalld: s.hasUnit("firewalld.service"),
		tailscale: s.hasUnit("tailscaled.service"),
	}
}

func (h Host) through(s System) filtering { return parseFirewall(s).filter(&h) }

var netBirdInterfaces = []string{"wt+", "nb-+"}

// interfaces returns all patterns by which the firewall tells interfaces apart.
func (f firewallRules) interfaces() []string {
	return slices.Concat([]string{"tailscale0"}, netBirdInterfaces, f.iptables.interfacePatterns, f.nftables.interfacePatterns)
}

func (f firewallRules) filter(h *Host) filtering {
	// With iptables, Tailscale and NetBird put a rule for their own interface in front of all others.
	ownRule := (h.usesInterface("tailscale0") != no && f.tailscale) || anyOf(netBirdInterfaces, h.usesInterface) == yes
	iptables, nftables := f.iptables.filter(h), f.nftables.filter(h)
	switch {
	case !ownRule && iptables.blocks > nftables.blocks:
		return iptables
	case nftables.blocks == no && f.firewalld:
		return filtering{blocks: maybe, unread: []string{"firewalld"}}
	}
	return nftables
}

// iptablesRule is a rule of the chain INPUT or nixos-fw.
type iptablesRule struct {
	line, target string
	conditions   []condition
}

// iptablesChains has the rules of one address family, by chain.
type iptablesChains map[string][]iptablesRule

// iptablesRules are those that a script adds. unread are its other lines that may open a port.
type iptablesRules struct {
	interfacePatterns
	v4, v6 iptablesChains
	unread []string
}

// parseIPTables reads the script firewall-start (nixos/modules/services/networking/firewall-iptables.nix).
func parseIPTables(text string) iptablesRules {
	r := iptablesRules{v4: iptablesChains{}, v6: iptablesChains{}}
	familiesOf := map[string][]iptablesChains{"iptables": {r.v4}, "ip6tables": {r.v6}, "ip46tables": {r.v4, r.v6}}
	unquote := strings.NewReplacer(`"`, "", "'", "")
	_, script, _ := strings.Cut(text, "\n#!")
	for _, line := range strings.Split(strings.ReplaceAll(script, "\\\n", " "), "\n")[1:] {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(unquote.Replace(line))
		if len(words) == 0 {
			continue
		}
		families := familiesOf[path.Base(words[0])]
		if families == nil {
			if mayOpenPorts.MatchString(line) {
				r.unread = append(r.unread, ruleText(line))
			}
			continue
		}
		chain, position, rule := r.parseRule(words)
		rule.line = ruleText(line)
		for _, chains := range families {
			chains[chain] = slices.Insert(chains[chain], min(position, len(chains[chain])), rule)
		}
	}
	return r
}

func (r iptablesRules) filter(h *Host) filtering {
	chains := r.v4
	if h.Local.Addr().Is6() {
		chains = r.v6
	}
	f := filtering{unread: slices.Clip(r.unread)}
	ends := undecided
	if f.unread != nil {
		ends |= accepted
	}
	rules := chains["INPUT"]
	if i := slices.IndexFunc(rules, func(r iptablesRule) bool { return r.target == "nixos-fw" && h.meets(r.conditions) == yes }); i >= 0 {
		ends = f.follow(h, rules[:i], ends)
		ends = f.follow(h, chains["nixos-fw"], ends)
		rules = rules[i+1:]
	}
	f.blocks = f.follow(h, rules, ends).blocks()
	return f
}

// follow takes a packet through more rules. ends is what may have become of it so far.
func (f *filtering) follow(h *Host, rules []iptablesRule, ends fates) fates {
	for _, rule := range rules {
		if ends&undecided == 0 {
			break
		}
		matches := h.meets(rule.conditions)
		if matches == no {
			continue
		}
		var fate fates
		switch rule.target {
		case "", "LOG", "NFLOG":
			continue
		case "DROP", "REJECT", "nixos-fw-refuse", "nixos-fw-log-refuse":
			fate = dropped
		case "ACCEPT", "nixos-fw-accept":
			fate = accepted
		default:
			fate, matches = anyFate, maybe
		}
		ends = f.apply(ends, matches, fate, rule.line)
	}
	return ends
}

// mayOpenPorts matches a line of shell that calls another script, or adds rules in a form that we don't read.
var mayOpenPorts = regexp.MustCompile(`(?i)/[0-9a-z]{32}-|\bnft |tables-restore|-j +\S*accept|^\s*(?:source|\.|/\S+)(?: |$)`)

// parseRule reads a call of iptables. The chain is empty unless it adds a rule to the table filter.
// position is the number of rules that stay in front of the new one.
func (r *iptablesRules) parseRule(words []string) (chain string, position int, rule iptablesRule) {
	table := "filter"
	for i := 1; i+1 < len(words); i++ {
		option, list, matches := words[i], strings.Split(words[i+1], ","), always(yes)
		if !strings.HasPrefix(option, "-") {
			continue
		}
		switch option {
		case "-A", "--append":
			chain, position = words[i+1], math.MaxInt
		case "-I", "--insert":
			number, _ := strconv.Atoi(wordAt(words, i+2)) // without a number, the rule comes first
			chain, position = words[i+1], max(number, 1)-1
		case "-t", "--table":
			table = words[i+1]
		case "-j", "--jump", "-g", "--goto":
			rule.target = words[i+1]
		case "-p", "--protocol":
			matches = protocolIn(list)
		case "--dport", "--dports", "--destination-port", "--destination-ports":
			matches = portIn(list)
		case "-i", "--in-interface":
			matches = r.interfaceIn(list)
		case "-s", "--source", "--src":
			matches = sourceIn(list)
		case "-d", "--destination", "--dst":
			matches = destinationIn(list)
		case "--state", "--ctstate":
			matches = stateIn(list)
		case "-m", "--match":
			if !slices.Contains([]string{"tcp", "multiport", "state", "conntrack", "comment"}, words[i+1]) {
				matches = always(maybe)
			}
		case "-w", "--wait", "--syn", "--comment", "--reject-with":
		default:
			matches = always(maybe)
		}
		if words[i-1] == "!" {
			matches = matches.not()
		}
		if strings.Contains(words[i+1], "$") {
			matches = always(maybe)
		}
		rule.conditions = append(rule.conditions, matches)
	}
	if table != "filter" {
		chain = ""
	}
	return chain, position, rule
}

func addressIn(end netip.AddrPort) func(string) match {
	return func(text string) match { return inNetwork(end.Addr(), text) }
}

// hasPort matches our port against a number, a range or a name.
func (h Host) hasPort(text string) match { return portIn([]string{text})(&h) }

// usesInterface matches a name, which may end with the wildcard of iptables or nftables.
func (h Host) usesInterface(name string) match {
	pattern := []string{strings.Replace(name, "+", "*", 1)}
	other := func(via string) bool { return !matchesAny(pattern, via) }
	switch {
	case len(h.Via) == 0, h.UDP && matchesAny(overlays, name):
		return no
	case h.Via[0] == anyInterface && name != "lo":
		return maybe
	case !slices.ContainsFunc(h.Via, other):
		return yes
	case slices.ContainsFunc(h.Via, func(via string) bool { return !other(via) }):
		return maybe
	}
	return no
}
