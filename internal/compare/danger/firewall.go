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
		fmt.Sprintf("To connect through another interface or port, first point the node there and check it with `deploy-ssh status %s`. Then close the port.", c.Node))
}

func (h Host) overSSHD() bool { return h.Server == "sshd" && h.Local.IsValid() && len(h.Via) > 0 }

// filtering is what a firewall does with a connection.
type filtering struct {
	blocks match
	// unread are the rules that may apply to it, and certain is what those do that surely apply.
	unread  []string
	certain fates
}

func (f *filtering) note(applies match, fate fates, rule string) {
	if applies == yes {
		f.certain |= fate
	} else {
		f.unread = append(f.unread, strings.Join(strings.Fields(withoutHashes(rule)), " "))
	}
}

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

func (h Host) through(s System) filtering {
	// With iptables, Tailscale and NetBird put a rule for their own interface in front of all others.
	ownRule := (h.usesInterface("tailscale0") != no && s.hasUnit("tailscaled.service")) || anyOf([]string{"wt+", "nb-+"}, h.usesInterface) == yes
	iptables, nftables := h.throughIPTables(s.Files[unitsFolder+"firewall.service"]), h.throughNFTables(s.Files[unitsFolder+"nftables.service"])
	switch {
	case !ownRule && iptables.blocks > nftables.blocks:
		return iptables
	case nftables.blocks == no && s.hasUnit("firewalld.service"):
		return filtering{blocks: maybe, unread: []string{"firewalld"}}
	}
	return nftables
}

// iptablesRule is a rule of the chain INPUT or nixos-fw.
type iptablesRule struct {
	line, target string
	matches      match
}

// throughIPTables reads the script firewall-start (nixos/modules/services/networking/firewall-iptables.nix).
func (h Host) throughIPTables(text string) (f filtering) {
	_, script, _ := strings.Cut(text, "\n#!")
	chains := map[string][]iptablesRule{}
	for _, line := range strings.Split(strings.ReplaceAll(script, "\\\n", " "), "\n")[1:] {
		line, _, _ = strings.Cut(line, "#")
		words := strings.Fields(strings.NewReplacer(`"`, "", "'", "").Replace(line))
		if len(words) == 0 {
			continue
		}
		if !slices.Contains([]string{"iptables", "ip6tables", "ip46tables"}, path.Base(words[0])) {
			if mayOpenPorts.MatchString(line) {
				f.note(maybe, anyFate, line)
			}
			continue
		}
		chain, position, rule := h.parseIPTables(words)
		rule.line = line
		chains[chain] = slices.Insert(chains[chain], min(position, len(chains[chain])), rule)
	}
	rules := chains["INPUT"]
	if i := slices.IndexFunc(rules, func(r iptablesRule) bool { return r.target == "nixos-fw" && r.matches == yes }); i >= 0 {
		rules = slices.Concat(rules[:i], chains["nixos-fw"], rules[i+1:])
	}
	ends := undecided
	if f.unread != nil {
		ends |= accepted
	}
	for _, rule := range rules {
		if ends&undecided == 0 || rule.matches == no {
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
			fate, rule.matches = anyFate, maybe
		}
		if rule.matches == maybe {
			fate |= undecided
		}
		f.note(rule.matches, fate, rule.line)
		ends = ends.replace(undecided, fate)
	}
	f.blocks = ends.blocks()
	return f
}

// mayOpenPorts matches a line of shell that calls another script, or adds rules in a form that we don't read.
var mayOpenPorts = regexp.MustCompile(`(?i)/[0-9a-z]{32}-|\bnft |tables-restore|-j +\S*accept|^\s*(?:source|\.|/\S+)(?: |$)`)

// parseIPTables reads a call of iptables. The chain is empty unless it adds a rule to the table filter of our address family.
// position is the number of rules that stay in front of the new one.
func (h Host) parseIPTables(words []string) (chain string, position int, rule iptablesRule) {
	if program := path.Base(words[0]); program != "ip46tables" && h.Local.Addr().Is6() != (program == "ip6tables") {
		return "", 0, rule
	}
	rule.matches = yes
	table := "filter"
	for i := 1; i+1 < len(words); i++ {
		option, list, matches := words[i], strings.Split(words[i+1], ","), yes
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
			matches = anyOf(list, h.usesProtocol)
		case "--dport", "--dports", "--destination-port", "--destination-ports":
			matches = anyOf(list, h.hasPort)
		case "-i", "--in-interface":
			matches = anyOf(list, h.usesInterface)
		case "-s", "--source", "--src":
			matches = anyOf(list, addressIn(h.Peer))
		case "-d", "--destination", "--dst":
			matches = anyOf(list, addressIn(h.Local))
		case "--state", "--ctstate":
			matches = anyOf(list, isNewState)
		case "-m", "--match":
			if !slices.Contains([]string{"tcp", "multiport", "state", "conntrack", "comment"}, words[i+1]) {
				matches = maybe
			}
		case "-w", "--wait", "--syn", "--comment", "--reject-with":
		default:
			matches = maybe
		}
		if words[i-1] == "!" {
			matches = matches.not()
		}
		if strings.Contains(words[i+1], "$") {
			matches = maybe
		}
		rule.matches = min(rule.matches, matches)
	}
	if table != "filter" {
		chain = ""
	}
	return chain, position, rule
}

func (h Host) usesProtocol(protocol string) match {
	if h.UDP {
		return matchIf(slices.Contains([]string{"udp", "17", "all"}, strings.ToLower(protocol)))
	}
	return matchIf(slices.Contains([]string{"tcp", "6", "all"}, strings.ToLower(protocol)))
}

func isNewState(state string) match { return matchIf(strings.EqualFold(state, "new")) }

func addressIn(end netip.AddrPort) func(string) match {
	return func(text string) match { return inNetwork(end.Addr(), text) }
}

// hasPort matches our port against a number, a range or a name.
func (h Host) hasPort(text string) match {
	if known, ok := map[string]string{"ssh": "22", "http": "80", "https": "443", "domain": "53"}[text]; ok {
		text = known
	}
	from, to, isRange := strings.Cut(strings.Replace(text, "-", ":", 1), ":")
	if !isRange {
		to = from
	}
	low, lowErr := strconv.Atoi(from)
	high, highErr := strconv.Atoi(to)
	if lowErr != nil || highErr != nil {
		return maybe
	}
	port := int(h.Local.Port())
	return matchIf(low <= port && port <= high)
}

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
