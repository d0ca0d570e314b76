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

// onlyGainsPorts reports whether a file's whole diff is known, and changes only rules for allowed ports, of which it loses none.
func onlyGainsPorts(c files.Change) bool {
	if c.State != files.Changed || c.Unified == "" || c.Rest != "" {
		return false
	}
	ports := map[byte][]string{}
	for _, line := range hunkLines(c.Unified) {
		if !strings.HasPrefix(line, "+") && !strings.HasPrefix(line, "-") {
			continue
		}
		allowed, isAboutPorts := allowedPorts(strings.TrimSpace(line[1:]))
		if !isAboutPorts {
			return false
		}
		ports[line[0]] = append(ports[line[0]], allowed...)
	}
	return len(lists.Without(ports['-'], ports['+'])) == 0
}

// allowedPorts returns a rule for each port of a line. It fails for a line that does anything else.
func allowedPorts(line string) (rules []string, ok bool) {
	if match := nftPorts.FindStringSubmatch(line); match != nil {
		return lists.Map(strings.Split(match[2], ", "), func(port string) string { return match[1] + " " + port }), true
	}
	if line == "" {
		return nil, true
	}
	return []string{line}, iptablesPort.MatchString(line)
}
