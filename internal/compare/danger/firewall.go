package danger

import (
	"fmt"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file asks whether a firewall may accept a new connection like ours. Whatever it doesn't understand may accept it.

func closesPort(c *Change) []finding {
	if !c.Host.overSSHD() || c.Host.blockedBy(c.Old) || !c.Host.blockedBy(c.New) {
		return nil
	}
	if disablesSSHD(c) != nil || movesSSHD(c) != nil { // the port closes because sshd no longer opens it, and those rules say more
		return nil
	}
	port := c.Host.Local.Port()
	return found(fmt.Sprintf("the firewall would no longer accept port %d, which you are connected to", port),
		fmt.Sprintf("To connect through another interface or port, first point the node there and check it with `deploy-ssh status %s`. Then close the port.", c.Node))
}

func (h Host) overSSHD() bool { return h.Server == "sshd" && h.Local.IsValid() && len(h.Via) > 0 }

func (h Host) blockedBy(s System) bool {
	// With iptables, Tailscale and NetBird put a rule for their own interface in front of all others.
	ownRule := (h.usesInterface("tailscale0") != no && s.hasUnit("tailscaled.service")) || anyOf([]string{"wt+", "nb-+"}, h.usesInterface) == yes
	return (!ownRule && h.blockedByIPTables(s.Files[unitsFolder+"firewall.service"])) || h.blockedByNFTables(s.Files[unitsFolder+"nftables.service"])
}

// iptablesRule is a rule of the chain INPUT or nixos-fw.
type iptablesRule struct {
	target  string
	matches match
}

// blockedByIPTables reads the script firewall-start (nixos/modules/services/networking/firewall-iptables.nix).
func (h Host) blockedByIPTables(text string) bool {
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
				return false
			}
			continue
		}
		chain, inFront, rule := h.parseIPTables(words)
		if inFront {
			chains[chain] = slices.Insert(chains[chain], 0, rule)
		} else {
			chains[chain] = append(chains[chain], rule)
		}
	}
	rules := chains["INPUT"]
	if i := slices.Index(rules, iptablesRule{"nixos-fw", yes}); i >= 0 {
		rules = slices.Concat(rules[:i], chains["nixos-fw"], rules[i+1:])
	}
	for _, rule := range rules {
		switch rule.target {
		case "", "LOG", "NFLOG":
		case "DROP", "REJECT", "nixos-fw-refuse", "nixos-fw-log-refuse":
			if rule.matches == yes {
				return true
			}
		default:
			if rule.matches != no {
				return false
			}
		}
	}
	return false
}

// mayOpenPorts matches a line of shell that calls another script, or adds rules in a form that we don't read.
var mayOpenPorts = regexp.MustCompile(`(?i)/[0-9a-z]{32}-|\bnft |tables-restore|-j +\S*accept|^\s*(?:source|\.|/\S+)(?: |$)`)

// parseIPTables reads a call of iptables. The chain is empty unless it adds a rule to the table filter.
func (h Host) parseIPTables(words []string) (chain string, inFront bool, rule iptablesRule) {
	rule.matches = yes
	if program := path.Base(words[0]); program != "ip46tables" {
		rule.matches = matchIf(h.Local.Addr().Is6() == (program == "ip6tables"))
	}
	table := "filter"
	for i := 1; i+1 < len(words); i++ {
		option, list, matches := words[i], strings.Split(words[i+1], ","), yes
		if !strings.HasPrefix(option, "-") {
			continue
		}
		switch option {
		case "-A", "--append", "-I", "--insert":
			chain, inFront = words[i+1], option == "-I" || option == "--insert"
		case "-t", "--table":
			table = words[i+1]
		case "-j", "--jump", "-g", "--goto":
			rule.target = words[i+1]
		case "-p", "--protocol":
			matches = anyOf(list, isTCP)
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
	return chain, inFront, rule
}

func isTCP(protocol string) match {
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
	case len(h.Via) == 0:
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

var (
	nftTable = regexp.MustCompile(`(?m)^\s*table\s+`)
	nftChain = regexp.MustCompile(`(?m)^\s*chain\s+`)
	// nftDrops matches the head of a chain that drops what it doesn't accept.
	nftDrops = regexp.MustCompile(`hook input [^;]*;\s*policy drop`)
	// nftElsewhere matches a chain for other packets than those that come in for the host.
	nftElsewhere = regexp.MustCompile(`hook (?:forward|output|prerouting|postrouting)|^\S*(?:forward|rpfilter|output)`)
	// nftNoise matches comments, the branches of NixOS's map of states, and its rule for temporarily opened ports.
	nftNoise = regexp.MustCompile(`#.*|comment "[^"]*"|\b(?:established|related) ?: accept|.*@temp-ports.*`)
	// nftTest matches a condition with its value or its set of values.
	nftTest = regexp.MustCompile(`\b(dport|iifname|iif|ip6? saddr|ip6? daddr|ct state|l4proto|ip protocol|nexthdr)\s+(\{[^}]*\}|\S+)`)
	// nftOtherProtocol matches a condition on a header that TCP packets lack.
	nftOtherProtocol = regexp.MustCompile(`(?:^|\s)(?:udp|icmp|icmpv6|igmp|sctp) (?:dport|sport|type)\b`)
)

// blockedByNFTables reports whether a table drops all that it doesn't accept, and has no rule that may accept us.
func (h Host) blockedByNFTables(text string) bool {
	family := map[bool]string{false: "ip ", true: "ip6 "}[h.Local.Addr().Is6()]
	for _, table := range nftTable.Split(nftNoise.ReplaceAllString(text, ""), -1)[1:] {
		applies := strings.HasPrefix(table, "inet ") || strings.HasPrefix(table, family)
		if !applies || !nftDrops.MatchString(table) || strings.Contains(table, "include ") {
			continue
		}
		mayAccept := func(chain string) bool {
			return !nftElsewhere.MatchString(chain) && slices.ContainsFunc(strings.Split(chain, "\n"), h.mayBeAcceptedBy)
		}
		if !slices.ContainsFunc(nftChain.Split(table, -1), mayAccept) {
			return true
		}
	}
	return false
}

// mayBeAcceptedBy reads a line of nftables.
func (h Host) mayBeAcceptedBy(line string) bool {
	if strings.Contains(line, ";") {
		return slices.ContainsFunc(strings.Split(line, ";"), h.mayBeAcceptedBy)
	}
	if !strings.Contains(line, "accept") || nftOtherProtocol.MatchString(line) {
		return false
	}
	if strings.Contains(line, " . ") || strings.Contains(line, "vmap") {
		return true
	}
	for _, m := range nftTest.FindAllStringSubmatch(line, -1) {
		list := strings.FieldsFunc(m[2], func(r rune) bool { return strings.ContainsRune(`{}, "`, r) })
		test := isTCP
		switch {
		case strings.ContainsAny(m[2], "!$@=<>&"), m[2] == "ne", strings.Count(m[2], "{") != strings.Count(m[2], "}"):
			continue
		case m[1] == "dport":
			test = h.hasPort
		case m[1] == "ct state":
			test = isNewState
		case strings.HasPrefix(m[1], "iif"):
			test = h.usesInterface
		case strings.HasSuffix(m[1], "saddr"):
			test = addressIn(h.Peer)
		case strings.HasSuffix(m[1], "daddr"):
			test = addressIn(h.Local)
		}
		if anyOf(list, test) == no {
			return false
		}
	}
	return true
}
