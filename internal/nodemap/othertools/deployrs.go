package othertools

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// deployRS is a node of deploy-rs. The defaults and the rules are those of its src/lib.rs and src/deploy.rs.
type deployRS struct {
	Hostname string
	// Profiles have the settings of each profile, by our name for it.
	Profiles map[string]layer
	// Layers are the node and the whole map, behind a profile if [deployRS.of] has added one. The first value wins.
	Layers []layer
	// ProfileTags are the groups that only some profiles are in, and OtherTags those whose names can't be tags.
	ProfileTags map[string][]string
	OtherTags   []string

	node     nodemap.Node
	operator Login
}

type layer struct {
	Place                                                                     string
	SSHUser, User, Sudo                                                       *string
	SSHOpts                                                                   []string
	InteractiveSudo, FastConnection, RemoteBuild, AutoRollback, MagicRollback *bool
	ConfirmTimeout, ActivationTimeout                                         *int
}

// value returns the setting of the first layer that has it, or else deploy-rs's default, and its origin.
func value[T any](n *deployRS, name string, of func(layer) *T, byDefault T) (T, string) {
	for _, l := range n.Layers {
		if v := of(l); v != nil {
			return *v, l.Place + "." + name
		}
	}
	return byDefault, "deploy-rs's default for " + name
}

// of is the node as one of its profiles has it.
func (n deployRS) of(profile string) *deployRS {
	if own, theirs := n.Profiles[profile]; theirs {
		n.Layers = append([]layer{own}, n.Layers...)
	}
	return &n
}

// translate gives the node one login for all the profiles that the run takes. Root can activate any user's profile, so
// where deploy-rs would log in as several users, the login that leads to root does the work of all.
func (n *deployRS) translate(t *translation) {
	t.ProfileTags = n.ProfileTags
	t.otherTags(n.OtherTags)
	parts := n.node.SelectedParts()
	if !n.node.Selected {
		parts = n.node.Parts()
	}
	leader := n.leader(parts)
	leader.settings(t)
	lacksTimer := false
	for _, name := range parts {
		if _, theirs := n.Profiles[name]; !theirs && name != nodemap.SystemProfile {
			continue
		}
		profile := n.of(name)
		isSystem := name == nodemap.SystemProfile && !n.node.NoNixOS
		profile.agrees(t, leader, name)
		if !profile.sameLogin(leader) && leader.reachesRoot() && !isSystem {
			profile.borrowLogin(t, leader, name)
		} else {
			profile.owner(t, isSystem)
		}
		magic, _ := value(profile, "", func(l layer) *bool { return l.MagicRollback }, true)
		lacksTimer = lacksTimer || (magic && !isSystem)
	}
	if lacksTimer {
		t.note("magicRollback: only a NixOS system has a guard on the host; other profiles are rolled back only if the SSH connection stays open")
	}
}

// leader is the profile whose login and settings the node gets: the system, or else the first one that leads to root,
// or else the first one.
func (n *deployRS) leader(parts []string) *deployRS {
	if slices.Contains(parts, nodemap.SystemProfile) {
		return n.of(nodemap.SystemProfile)
	}
	first := n.of(parts[0])
	differs := slices.ContainsFunc(parts, func(name string) bool { return !n.of(name).sameLogin(first) })
	if i := slices.IndexFunc(parts, func(name string) bool { return n.of(name).reachesRoot() }); differs && i >= 0 {
		return n.of(parts[i])
	}
	return first
}

func (n *deployRS) sameLogin(other *deployRS) bool {
	own, _ := n.login()
	theirs, _ := other.login()
	return own == theirs
}

// reachesRoot reports whether a profile logs in as root, or becomes root on the way to its owner.
func (n *deployRS) reachesRoot() bool {
	login, _ := n.login()
	owner, _ := n.user()
	return login == nodemap.Root || login != owner
}

// borrowLogin has the leader's login deploy a profile that deploy-rs would log in for as another user.
func (n *deployRS) borrowLogin(t *translation, leader *deployRS, profile string) {
	// A profile without an owner would go to the login user, who is somebody else here. deploy-rs rejects it too.
	if !slices.ContainsFunc(n.Layers, func(l layer) bool { return l.User != nil || l.SSHUser != nil }) {
		t.refuseDeploy(nodemap.OwnUser, "%s has neither user nor sshUser; set one of them to the profile's owner", n.Layers[0].Place)
		return
	}
	owner, _ := n.user()
	login, _ := leader.login()
	t.note("the profile %s shares the login as %s instead of using its own sshUser, and is activated as %s", profile, login, owner)
}

// credentials are the ssh options that only prove who logs in, and so have no effect on which machine answers.
var credentials = []string{"certificatefile", "identitiesonly", "identityagent", "identityfile", "pkcs11provider", "preferredauthentications"}

// route is what the sshOpts of a profile say about the way to the host.
func (n *deployRS) route() []string {
	words, _ := n.sshOpts()
	flags := ReadFlags(words)
	if flags.Unknown != "" {
		return words
	}
	options := slices.DeleteFunc(flags.Options, func(option string) bool { return slices.Contains(credentials, keyword(option)) })
	return append(options, flags.Config)
}

// agrees refuses a profile that needs another connection than the leading one.
func (n *deployRS) agrees(t *translation, leader *deployRS, profile string) {
	refuse := func(unless nodemap.WayOut, problem, own string) {
		t.refuseDeploy(unless, "%s.%s; deploy this profile alone with --on %s.%s, or set %s.%s", n.Layers[0].Place, problem, n.node.Name, profile, t.Place, own)
	}
	if !n.sameLogin(leader) && !leader.reachesRoot() {
		refuse(nodemap.OwnUser, "sshUser differs from the node's other profiles, but they all share one connection, and none of their logins becomes root", "ssh.user")
	}
	if !slices.Equal(n.route(), leader.route()) {
		refuse(nodemap.OwnOptions, "sshOpts differs from the node's other profiles, but they all share one connection", "ssh.options")
	}
	remote := func(l layer) *bool { return l.RemoteBuild }
	own, _ := value(n, "", remote, false)
	if other, origin := value(leader, "remoteBuild", remote, false); own != other {
		t.note("%s also applies to the profile %s", origin, profile)
	}
}

func (n *deployRS) sshOpts() (words []string, origin string) {
	var places []string
	for _, l := range n.Layers {
		if len(l.SSHOpts) > 0 {
			words, places = append(words, l.SSHOpts...), append(places, l.Place+".sshOpts")
		}
	}
	return words, strings.Join(places, "+")
}

// settings translates what holds for the whole node.
func (n *deployRS) settings(t *translation) {
	place := "deploy.nodes." + n.node.Name
	t.Place = place + ".deploy-ssh"
	t.host(n.Hostname, place+".hostname")
	t.user(n.login())
	t.flags(n.sshOpts()) // ssh takes the user of USER@HOST before that of a flag

	fast, origin := value(n, "fastConnection", func(l layer) *bool { return l.FastConnection }, false)
	set(t, &t.Deploy.Substitute, "substitute", !fast, origin)
	remote, origin := value(n, "remoteBuild", func(l layer) *bool { return l.RemoteBuild }, false)
	set(t, &t.Deploy.BuildOnTarget, "buildOnTarget", remote, origin)

	seconds := func(n int) nodemap.Duration { return nodemap.Duration(time.Duration(n) * time.Second) }
	confirm, origin := value(n, "confirmTimeout", func(l layer) *int { return l.ConfirmTimeout }, 30)
	if magic, from := value(n, "magicRollback", func(l layer) *bool { return l.MagicRollback }, true); !magic {
		confirm, origin = 0, from
	}
	set(t, &t.Deploy.Confirm, "confirm", seconds(confirm), origin)
	auto, origin := value(n, "autoRollback", func(l layer) *bool { return l.AutoRollback }, true)
	if !slices.ContainsFunc(n.Layers, func(l layer) bool { return l.AutoRollback != nil }) {
		// Only the user may choose a rollback onto migrated data.
		t.Deploy.UnlessUpgraded, origin = new(true), "the default for a flake of deploy-rs"
		t.unset = append(t.unset, "goBack")
	}
	set(t, &t.Deploy.GoBack, "goBack", auto, origin)
	// Not its default of 240 s, which would cut a long migration.
	if limit, origin := value(n, "activationTimeout", func(l layer) *int { return l.ActivationTimeout }, 0); limit > 0 {
		set(t, &t.Deploy.SwitchTimeout, "switchTimeout", seconds(limit), origin)
	}

	for name, isSet := range map[string]func(layer) bool{
		"substitute":    func(l layer) bool { return l.FastConnection != nil },
		"buildOnTarget": func(l layer) bool { return l.RemoteBuild != nil },
		"confirm":       func(l layer) bool { return l.ConfirmTimeout != nil || confirm == 0 },
		"elevate":       func(l layer) bool { return l.Sudo != nil },
	} {
		if !slices.ContainsFunc(n.Layers, isSet) {
			t.unset = append(t.unset, name)
		}
	}
}

// login is who logs in.
func (n *deployRS) login() (user, origin string) {
	if user, origin = value(n, "sshUser", func(l layer) *string { return l.SSHUser }, ""); user == "" {
		return n.operator.User, cmp.Or(n.operator.Origin, origin)
	}
	return user, origin
}

// user is who owns a profile.
func (n *deployRS) user() (user, origin string) {
	login, _ := n.login()
	return value(n, "user", func(l layer) *string { return l.User }, login)
}

// owner translates how the login user becomes the owner of a profile. Our way there leads through root.
func (n *deployRS) owner(t *translation, isSystem bool) {
	login, _ := n.login()
	owner, origin := n.user()
	switch {
	case isSystem && owner != nodemap.Root:
		t.refuseDeploy(nodemap.OwnElevate, `%s: the profile belongs to %s, but a NixOS system needs root; set user = "root"`, origin, owner)
	case login != nodemap.Root && login != owner && t.Elevate == nil:
		sudo, origin := value(n, "sudo", func(l layer) *string { return l.Sudo }, "sudo -u")
		t.elevate(slices.Concat(strings.Fields(sudo), []string{nodemap.Root}), origin)
		if asks, _ := value(n, "interactiveSudo", func(l layer) *bool { return l.InteractiveSudo }, false); asks {
			t.note("interactiveSudo: deploy-ssh asks for the password only with --ask-password")
		}
	}
}
