package verdict

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// Recognisable reports whether a host shows, without any evaluation, that it is a node's: it was deployed as that node, or
// has its name. nodes are all nodes of the map.
func Recognisable(h host.Host, node string, nodes map[string]storepath.Path) bool {
	if slices.ContainsFunc(h.Origins, func(o host.Origin) bool { return o.Node() == node }) {
		return true
	}
	name := withoutDomain(node)
	for other := range nodes {
		if other != node && withoutDomain(other) == name { // as for web.eu and web.us
			return h.HostName == node
		}
	}
	if ours, theirs := domain(node), domain(h.HostName); ours != "" && theirs != "" && ours != theirs {
		return false
	}
	return name != unnamedHost && (withoutDomain(h.HostName) == name || withoutDomain(h.SystemHostName) == name)
}

// domain is the part of a name after its first dot; empty if that says nothing about the machine.
func domain(name string) string {
	_, rest, _ := strings.Cut(strings.ToLower(name), ".")
	if rest == "local" || rest == "localdomain" {
		return ""
	}
	return rest
}

func withoutDomain(name string) string {
	first, _, _ := strings.Cut(name, ".")
	return strings.ToLower(first)
}
