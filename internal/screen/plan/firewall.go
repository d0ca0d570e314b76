package plan

import (
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// These match the rules that NixOS writes for allowed ports; see firewall-iptables.nix and firewall-nftables.nix.
var (
	iptablesPort = regexp.MustCompile(`^ip46tables -A nixos-fw -p (tcp|udp) --dport [\d:]+ -j nixos-fw-accept( -i \S+)?$`)
	nftPorts     = regexp.MustCompile(`^((?:iifname \S+ )?(?:tcp|udp) dport) \{ ([-\d, ]+) \} accept$`)
)

// onlyOpensPorts reports whether the firewall's unit gains allowed ports, and nothing else about it changes. That can lock nobody out.
func onlyOpensPorts(n report.Planned, unit string) bool {
	hasNewPackages := n.Packages != nil && len(n.Packages.Changed) > 0
	hasUnreadFile := slices.ContainsFunc(n.Files.Uncompared, func(u files.Uncompared) bool { return slices.Contains(u.UsedBy, unit) })
	own := lists.Filter(n.Files.Changed, func(c files.Change) bool {
		return c.Scope == "" && (strings.HasPrefix(c.Name, unit) || slices.Contains(c.UsedBy, unit))
	})
	return len(own) > 0 && !hasNewPackages && !hasUnreadFile && !slices.ContainsFunc(own, func(c files.Change) bool { return !onlyGainsPorts(c) })
}

// onlyGainsPorts reports whether a file's whole diff is known, and only adds allowed ports. A rule of iptables that goes and comes back
// has moved, perhaps behind one that drops.
func onlyGainsPorts(c files.Change) bool {
	if c.State != files.Changed || c.Unified == "" || c.Rest != "" {
		return false
	}
	var added, removed []string
	for _, line := range hunkLines(c.Unified) {
		isAdded, isRemoved := strings.HasPrefix(line, "+"), strings.HasPrefix(line, "-")
		rule := strings.TrimSpace(strings.TrimLeft(line, "+-"))
		switch {
		case rule == "", !isAdded && !isRemoved:
		case isAdded && iptablesPort.MatchString(rule):
			added = append(added, rule)
		case !nftPorts.MatchString(rule):
			return false
		case isAdded:
			added = append(added, eachPort(rule)...)
		default:
			removed = append(removed, eachPort(rule)...)
		}
	}
	return len(added) > len(removed) && len(lists.Without(removed, added)) == 0
}

// eachPort splits a rule of nftables into one for each of its ports.
func eachPort(rule string) []string {
	match := nftPorts.FindStringSubmatch(rule)
	return lists.Map(strings.Split(match[2], ", "), func(port string) string { return match[1] + " " + port })
}
