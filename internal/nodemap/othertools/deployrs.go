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
	Hostname      string
	LacksSystem   bool
	OtherProfiles []string
	// Layers are the system profile, the node and the whole map. The first value wins.
	Layers []layer

	name     string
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

func (n *deployRS) translate(t *translation) {
	place := "deploy.nodes." + n.name
	t.Place = place + ".deploy-ssh"
	t.host(n.Hostname, place+".hostname")
	n.login(t)

	var words, places []string
	for _, l := range n.Layers {
		if len(l.SSHOpts) > 0 {
			words, places = append(words, l.SSHOpts...), append(places, l.Place+".sshOpts")
		}
	}
	t.flags(words, strings.Join(places, "+")) // ssh takes the user of USER@HOST before that of a flag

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
	set(t, &t.Deploy.GoBack, "goBack", auto, origin)
	// Not its default of 240 s, which would cut a long migration.
	if limit, origin := value(n, "activationTimeout", func(l layer) *int { return l.ActivationTimeout }, 0); limit > 0 {
		set(t, &t.Deploy.SwitchTimeout, "switchTimeout", seconds(limit), origin)
	}

	if n.LacksSystem {
		t.note("no profile for the NixOS system, and deploy-ssh deploys no other")
		return
	}
	if len(n.OtherProfiles) > 0 {
		t.note("leaving out all profiles but the system: %s", strings.Join(n.OtherProfiles, ", "))
	}
}

// login translates who logs in, and how that user becomes root.
func (n *deployRS) login(t *translation) {
	login, origin := value(n, "sshUser", func(l layer) *string { return l.SSHUser }, "")
	if login == "" {
		login, origin = n.operator.User, cmp.Or(n.operator.Origin, origin)
	}
	t.user(login, origin)

	owner, origin := value(n, "user", func(l layer) *string { return l.User }, login)
	switch {
	case owner != nodemap.Root:
		t.Unhonoured = append(t.Unhonoured, nodemap.Unhonoured{
			Reason: origin + ": the profile belongs to " + owner + ", but a NixOS system needs root; set user = \"root\"", Unless: nodemap.OwnElevate, OnlyDeploy: true,
		})
	case login != nodemap.Root:
		sudo, origin := value(n, "sudo", func(l layer) *string { return l.Sudo }, "sudo -u")
		t.elevate(slices.Concat(strings.Fields(sudo), []string{owner}), origin)
		if asks, _ := value(n, "interactiveSudo", func(l layer) *bool { return l.InteractiveSudo }, false); asks {
			t.note("interactiveSudo: deploy-ssh asks for the password only with --ask-password")
		}
	}
}
