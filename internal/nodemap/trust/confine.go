package trust

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Refusal says that the way to some nodes needs trust. Without a ProxyCommand, the same name may lead to another
// machine, so such a setting is never just left out.
type Refusal struct {
	Nodes, Settings []string
}

func (r *Refusal) Error() string {
	return "--untrusted refuses these settings of the map:\n  " + strings.Join(r.Settings, "\n  ")
}

// Confine returns complete nodes without anything that runs a command of the map, here or on a host, or touches a file
// or a secret of the operator. key is the operator's own key file. The error is a [*Refusal].
func Confine(nodes []nodemap.Node, key string) ([]nodemap.Node, error) {
	var confined []nodemap.Node
	var r Refusal
	for _, n := range nodes {
		confined = append(confined, confine(n, key))
		for _, text := range refused(n) {
			r.Nodes = append(r.Nodes, n.Name)
			r.Settings = lists.Distinct(r.Settings, []string{text}) // many nodes share the defaults
		}
	}
	if r.Nodes = slices.Compact(r.Nodes); len(r.Nodes) > 0 {
		return nil, &r
	}
	return confined, nil
}

func refused(n nodemap.Node) (all []string) {
	for _, use := range ConnectionUses(n) {
		all = append(all, fmt.Sprintf("%s: %s=%s", n.Origin("ssh.options"), use.Place, use.What))
	}
	for _, host := range append([]string{n.Host}, n.FallbackHosts...) {
		if fromMap(n, "host") && !address.MatchString(host) {
			all = append(all, fmt.Sprintf("node %s: the host %q is not a plain name", n.Name, host))
		}
	}
	if fromMap(n, "ssh.user") && n.SSH.User != "" && !word.MatchString(n.SSH.User) {
		all = append(all, fmt.Sprintf("%s: the user %q is not a plain name", n.Origin("ssh.user"), n.SSH.User))
	}
	return all
}

// confine copies what is harmless, so that a new field of a node stays out until somebody has judged it.
func confine(n nodemap.Node, key string) nodemap.Node {
	c := nodemap.Node{
		Name: n.Name, Host: n.Host, FallbackHosts: n.FallbackHosts, Local: n.Local, SSH: n.SSH, Expect: n.Expect,
		Tags: n.Tags, Optional: n.Optional, Manual: n.Manual, DependsOn: n.DependsOn, Deploy: n.Deploy, IgnoreUnits: n.IgnoreUnits,
		Selected: n.Selected, Withheld: n.Withheld, MaySkip: n.MaySkip, Taken: n.Taken, Awaits: n.Awaits, Origins: map[string]string{},
		Toplevel: n.Toplevel, DrvPath: n.DrvPath, System: n.System, EvalError: n.EvalError, Combined: n.Combined, Unhonoured: n.Unhonoured,
		HasTheirConfirm: n.HasTheirConfirm, Unread: n.Unread,
		// Like the system, a profile runs only in a verb that refuses an untrusted map.
		Profiles: n.Profiles, ProfilesOrder: n.ProfilesOrder, NoNixOS: n.NoNixOS, NoSystem: n.NoSystem, Named: n.Named, OnlyByName: n.OnlyByName,
	}
	for setting, origin := range n.Origins {
		if setting != "deploy.buildHost" && setting != "deploy.remoteEval" && (setting != "ssh.key" || !fromMap(n, setting)) {
			c.Origins[setting] = origin
		}
	}
	leave := func(what string, has bool) {
		if has && !slices.Contains(c.LeftOut, what) {
			c.LeftOut = append(c.LeftOut, what)
		}
	}
	leave("steps", len(n.Before)+len(n.DuringReboot)+len(n.After) > 0)
	leave("facts", len(n.Facts) > 0)
	leave("secrets", true) // a deploy would also remove those that the map no longer has
	for _, stage := range n.Elevate {
		c.Elevate = append(c.Elevate, nodemap.Stage{Program: stage.Program, User: stage.User})
		leave("passwords", true)
	}
	c.Deploy.BuildHost, c.Deploy.RemoteEval = nil, nil
	leave("deploy.remoteEval", n.Deploy.EvaluatesRemotely())
	leave("deploy.buildHost", n.Deploy.Builder() != "")
	// Later runs trust the host keys beside a key file, and the branch can bring both.
	if n.SSH.Key != "" && fromMap(n, "ssh.key") {
		leave("ssh.key", true)
		if c.SSH.Key = key; key != "" {
			c.Origins["ssh.key"] = settings.KeyKey
		}
	}
	return c
}
