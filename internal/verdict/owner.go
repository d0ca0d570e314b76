package verdict

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// Claim is a sign that a host is the machine of another node than the one whose address has led to it.
type Claim struct {
	// Node is that other node, and Reason the sign.
	Node, Reason string
	// against is the node that the claim is made against, if nothing but the host name of the running system points to Node.
	against string
}

// unnamedHost is the default of networking.hostName. Images have it, whatever nodes a map has.
const unnamedHost = "nixos"

// ClaimOn returns the claim of another node on a host; nil if there is none, or if the host also shows a sign of the
// node itself. systems has all nodes of the map, each with its toplevel if that is known.
func ClaimOn(h host.Host, node string, systems map[string]storepath.Path) *Claim {
	has := func(name string) bool {
		system := systems[name].String()
		return system != "" && (system == h.BaseOf(h.Running) || system == h.Running || system == h.Profile)
	}
	other := func(name string) bool {
		_, known := systems[name]
		return known && name != node
	}
	// A profile's stamp says nothing for a system: a home can move to another machine, and its user can write there.
	stamped := func(p host.Profile) bool { return h.NoSystem && p.Deployed != nil && p.Deployed.Node == node }
	if has(node) || slices.ContainsFunc(h.Origins, func(o host.Origin) bool { return o.Node() == node }) || slices.ContainsFunc(h.Profiles, stamped) {
		return nil
	}
	for _, p := range h.Profiles {
		if o := (host.Origin{Deployed: p.Deployed}); other(o.Node()) {
			return &Claim{Node: o.Node(), Reason: "this is the host of node " + o.Node() + ": its profile " + p.Name + " was " + o.String()}
		}
	}
	for _, o := range h.Origins {
		if other(o.Node()) {
			return &Claim{Node: o.Node(), Reason: "this is the host of node " + o.Node() + ": " + h.Story(o)}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(systems)) {
		if has(name) && (!isImage(h) || isNamed(systems[name], name)) {
			return &Claim{Node: name, Reason: "the host has the system of node " + name}
		}
	}
	if name := h.SystemHostName; other(name) && name != unnamedHost {
		return &Claim{Node: name, Reason: "the host's system has the host name of node " + name, against: node}
	}
	return nil
}

// isImage reports whether a host is as it was installed, from a system that names no machine. Many hosts can have that
// one, and a node may still want it.
func isImage(h host.Host) bool {
	return h.Generation <= 1 && len(h.Origins) == 0 && cmp.Or(h.SystemHostName, unnamedHost) == unnamedHost
}

// isNamed reports whether a system may be that of a host with this name.
func isNamed(system storepath.Path, name string) bool {
	return strings.HasPrefix(system.Name(), "nixos-system-"+name+"-")
}

// labelStart matches the release with which the default system.nixos.label begins.
var labelStart = regexp.MustCompile(`^\d\d\.\d\d`)

// KeepsHostName reports whether a system has the host name of the one that the host runs, and whether that name says
// anything. built is the host name in the system's /etc; if that is empty, the name of its store path must show it.
func KeepsHostName(h host.Host, system storepath.Path, built string) bool {
	name := h.SystemHostName
	if name == "" || name == unnamedHost {
		return false
	}
	if built != "" {
		return built == name
	}
	label, named := strings.CutPrefix(system.Name(), "nixos-system-"+name+"-")
	return named && labelStart.MatchString(label)
}

// Holds reports whether the claim stands, given the toplevels of the node and of the claiming one; a zero path is one
// that did not evaluate. Nodes that share a system may share a machine, and a host name can't tell nodes apart that both have it.
func (c Claim) Holds(ours, theirs storepath.Path) bool {
	if ours.IsZero() || theirs.IsZero() {
		return true
	}
	return ours != theirs && (c.against == "" || !isNamed(ours, c.Node) || isNamed(ours, c.against))
}

// Renaming warns that a system gives a host another name; empty if it doesn't.
func Renaming(h host.Host, wanted string) string {
	now := cmp.Or(h.SystemHostName, h.HostName)
	if wanted == "" || now == "" || wanted == now {
		return ""
	}
	text := "the host name changes from " + host.PlainName(now) + " to " + host.PlainName(wanted)
	if wanted == h.HostName {
		return text
	}
	return "at the next boot, " + text // a switch only writes /etc/hostname
}
