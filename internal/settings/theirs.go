package settings

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// theirLayer is the layer of what another tool's map says about a node. Each of its values has an origin of its own.
func theirLayer(node nodemap.Node) layer {
	t := node.Theirs
	l := layer{Entry: Entry{SSH: t.SSH, Elevate: t.Elevate}, deploy: t.Deploy, origins: t.Origins}
	if node.Host != "" {
		l.Host = ""
	}
	return l
}

// besideTheirs makes a node's own layer one that adds to another tool's map. Its options come before that tool's, and don't
// replace them: a lost port may lead to another machine.
func (l *layer) besideTheirs(t *nodemap.Theirs) {
	l.source, l.path, l.above = "", t.Place+".ssh", t.Place
	if len(l.Options) > 0 {
		l.Options = slices.Concat(l.Options, t.SSH.Options)
	}
}

// unhonoured returns the settings of another tool that still refuse a complete node: those that no setting of ours replaces.
func unhonoured(node nodemap.Node, own []layer) []nodemap.Unhonoured {
	return slices.DeleteFunc(slices.Clone(node.Theirs.Unhonoured), func(u nodemap.Unhonoured) bool {
		if u.Unless == "host" {
			return node.Origin("host") != nodemap.OriginNodeName
		}
		return slices.ContainsFunc(own, func(l layer) bool {
			return u.Unless == "ssh.user" && l.User != "" || u.Unless == "ssh.options" && len(l.Options) > 0 || u.Unless == "elevate" && len(l.Elevate) > 0
		})
	})
}
