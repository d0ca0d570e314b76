package settings

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// theirLayer is the layer of what another tool's map says about a node. Each of its values has an origin of its own.
func theirLayer(node nodemap.Node) layer {
	t := node.Theirs
	l := layer{Entry: Entry{SSH: t.SSH, Elevate: t.Elevate}, deploy: t.Deploy, origins: t.Origins, adds: true, joins: true}
	if t.OverwritesByDefault {
		l.deploy.Overwrite = nil
	}
	if node.Host != "" {
		l.Host = ""
	}
	return l
}

// entryLayer is the layer of the entry that extends another tool's node, at its place in the source.
func entryLayer(source, place string, e nodemap.Node) layer {
	l := layer{source: source, path: place + ".ssh", above: place, Entry: Entry{SSH: e.SSH, Elevate: e.Elevate}, deploy: e.Deploy, adds: true, joins: true}
	if l.Host == "" && e.Host != "" {
		l.Host, l.origins = e.Host, map[string]string{"ssh.host": l.origin(place + ".host")}
	}
	return l
}

// unhonoured returns the settings of another tool that still refuse a complete node. own are the layers of this one
// node, the map's first.
func unhonoured(node nodemap.Node, own []layer, env Environment) []nodemap.Unhonoured {
	return slices.DeleteFunc(slices.Clone(node.Theirs.Unhonoured), func(u nodemap.Unhonoured) bool {
		switch u.Unless {
		case nodemap.OwnHost:
			return node.Origin("host") != nodemap.OriginNodeName
		case nodemap.OwnUser:
			return slices.ContainsFunc(own, func(l layer) bool { return l.User != "" })
		case nodemap.OwnElevate:
			return slices.ContainsFunc(own, func(l layer) bool { return len(l.Elevate) > 0 })
		case nodemap.OwnOptions:
			return len(own[0].Options) > 0 || node.Extension != nil && len(node.Extension.SSH.Options) > 0
		case nodemap.OwnBuildHost:
			return slices.ContainsFunc(own, func(l layer) bool { return l.deploy.BuildHost != nil || l.deploy.BuildOnTarget != nil })
		case nodemap.NoSecrets:
			return env.NoSecrets
		case nodemap.SameConfig: // a path can be written from the flake's folder or from the home
			return strings.HasSuffix("/"+filepath.Clean(env.Config), filepath.Clean("/"+strings.TrimPrefix(u.Config, "~")))
		}
		return false
	})
}
