package danger

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// condition is a parsed part of a firewall rule. It may be tested against thousands of connections.
type condition func(*Host) match

func always(m match) condition { return func(*Host) match { return m } }

func (c condition) not() condition { return func(h *Host) match { return c(h).not() } }

// meets returns whether the connection meets all of the conditions.
func (h *Host) meets(conditions []condition) match {
	matches := yes
	for _, c := range conditions {
		matches = min(matches, c(h))
		if matches == no {
			break
		}
	}
	return matches
}

func protocolIn(names []string) condition {
	has := func(spellings ...string) match {
		return anyOf(names, func(name string) match { return matchIf(slices.Contains(spellings, strings.ToLower(name))) })
	}
	tcp, udp := has("tcp", "6", "all"), has("udp", "17", "all")
	return func(h *Host) match {
		if h.UDP {
			return udp
		}
		return tcp
	}
}

func isIPv6(want bool) condition {
	return func(h *Host) match { return matchIf(h.Local.Addr().Is6() == want) }
}

func familyIn(names []string) condition {
	return func(h *Host) match {
		return anyOf(names, func(name string) match { return isIPv6(name == "ipv6")(h) })
	}
}

func stateIn(states []string) condition {
	return always(anyOf(states, func(state string) match { return matchIf(strings.EqualFold(state, "new")) }))
}

func sourceIn(networks []string) condition {
	return func(h *Host) match { return anyOf(networks, addressIn(h.Peer)) }
}

func destinationIn(networks []string) condition {
	return func(h *Host) match { return anyOf(networks, addressIn(h.Local)) }
}

// interfacePatterns are those that a firewall's rules mention.
type interfacePatterns []string

// interfaceIn also adds the patterns to the list.
func (p *interfacePatterns) interfaceIn(patterns []string) condition {
	*p = append(*p, patterns...)
	return func(h *Host) match { return anyOf(patterns, h.usesInterface) }
}

var namedPorts = map[string]string{"ssh": "22", "http": "80", "https": "443", "domain": "53"}

// portIn takes numbers, ranges and names.
func portIn(items []string) condition {
	type span struct{ low, high int }
	var spans []span
	otherwise := no
	for _, item := range items {
		from, to, isRange := strings.Cut(strings.Replace(cmp.Or(namedPorts[item], item), "-", ":", 1), ":")
		if !isRange {
			to = from
		}
		low, lowErr := strconv.Atoi(from)
		high, highErr := strconv.Atoi(to)
		if lowErr != nil || highErr != nil {
			otherwise = maybe
			continue
		}
		spans = append(spans, span{low, high})
	}
	return func(h *Host) match {
		port := int(h.Local.Port())
		if slices.ContainsFunc(spans, func(s span) bool { return s.low <= port && port <= s.high }) {
			return yes
		}
		return otherwise
	}
}
