package nodemap

import "slices"

// UserOfSSH as a node's user leaves the choice to the ssh configuration. In complete settings that user is empty.
const UserOfSSH = "@ssh-config"

// Theirs is what another tool's map says about a node, in our terms; see package othertools. The node's own fields
// win over it.
type Theirs struct {
	// Place is where that map has the node's own fields.
	Place   string
	SSH     SSH
	Elevate Elevation
	Deploy  Deploy
	// Secrets are colmena's keys.
	Secrets map[string]Secret
	// ProfileTags are those of the node's tags that select only some of its profiles, each with the names of these.
	ProfileTags map[string][]string
	// BuildHostOptions are the ssh options of the build host in Deploy.
	BuildHostOptions []string
	// OverwritesByDefault says that Deploy.Overwrite is only colmena's default, which must not turn off the check for colleagues.
	OverwritesByDefault bool
	// LocalOnly says that the node has no address: only its own host can deploy it.
	LocalOnly bool
	// Origins name each value in the other tool's words, by our name for it, as [Node.Origins] do.
	Origins map[string]string
	// Unhonoured are the settings that we can't honour.
	Unhonoured []Unhonoured
}

// Unhonoured is a setting of another tool that refuses its node.
type Unhonoured struct {
	// Reason names the setting and the way out.
	Reason string
	// Unless is what the operator can give in its place. Config is the file for [SameConfig].
	Unless WayOut
	Config string
	// OnlyDeploy says that it doesn't matter for the way to the host, so that the node can still be looked at.
	OnlyDeploy bool
}

// WayOut is what makes a setting of another tool irrelevant. The zero value is nothing.
type WayOut int

// A node's own host, user, elevation, options or place to build; --no-secrets; an --ssh-config with the file that the setting names.
const (
	OwnHost WayOut = iota + 1
	OwnUser
	OwnElevate
	OwnOptions
	OwnBuildHost
	NoSecrets
	SameConfig
)

// Refusal is why a node can't be contacted or, if deploys is set, can't get its system; empty if it can.
func (n Node) Refusal(deploys bool) string {
	for _, u := range n.Unhonoured {
		if deploys || !u.OnlyDeploy {
			return u.Reason
		}
	}
	if deploys {
		return n.onlyForNixOS()
	}
	return ""
}

// IsLeftover reports whether the node is only an entry in the output `nodes`, for a host that has left the other tool's map.
func (n Node) IsLeftover() bool { return n.Theirs == nil && n.Refusal(false) != "" }

// tagsOf returns the tags that select one of the node's parts.
func (n Node) tagsOf(part string) []string {
	if n.Theirs == nil {
		return n.Tags
	}
	return slices.DeleteFunc(slices.Clone(n.Tags), func(tag string) bool {
		members, limited := n.Theirs.ProfileTags[tag]
		return limited && !slices.Contains(members, part)
	})
}

// TheirBuildHost reports whether another tool's map has given a node this build host, and returns its ssh options. Such
// a name is always an address, even if a node has the same name.
func (m Map) TheirBuildHost(name string) (options []string, found bool) {
	for _, n := range m.Nodes {
		if n.Theirs != nil && name != "" && n.Theirs.Deploy.Builder() == name {
			return n.Theirs.BuildHostOptions, true
		}
	}
	return nil, false
}
