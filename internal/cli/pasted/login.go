package pasted

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/othertools"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file makes an offer reach the same machine as the pasted line, and as the same user.

const sshOpts = "NIX_SSHOPTS"

// Variables returns those that lead a command to its hosts, and may have been set for this one call. A command repeats the
// assignments, which can't be secret. The user has to keep the others.
func Variables(getenv func(string) string, hasTargetHost bool) (assignments, keep []string) {
	for _, name := range []string{settings.KeyNodes, settings.KeyOverlay, settings.KeyConfig, settings.KeyUser, settings.KeyKey, "SSH_CONFIG_FILE", sshOpts} {
		switch value := getenv(name); {
		case value == "", name == sshOpts && !hasTargetHost:
		case name == sshOpts && onlyLogsIn(value), name == settings.KeyUser && value == nodemap.UserOfSSH:
			assignments = append(assignments, name+"="+shell.Line(value))
		default:
			keep = append(keep, name)
		}
	}
	return assignments, keep
}

// onlyLogsIn reports whether flags of ssh have nothing but a port, a user and the paths of keys.
func onlyLogsIn(text string) bool {
	flags := othertools.ReadFlags(strings.Fields(text))
	hasOther := slices.ContainsFunc(flags.Options, func(option string) bool {
		keyword, _, _ := strings.Cut(strings.ToLower(option), "=")
		return keyword != "port" && keyword != "identityfile"
	})
	return !hasOther && flags.Unknown == "" && flags.Config == "" && flags.Ours == nil
}

// login is a node's entry in the overlay.
type login struct {
	User    string   `json:"user,omitempty"`
	Options []string `json:"options,omitempty"`
	Elevate string   `json:"elevate,omitempty"`
}

// chooseLogin puts the variables in front of the command. If it can't keep the login, it returns the reason.
func (t *translation) chooseLogin() (why string) {
	target, builder := t.valueOf("target-host"), t.valueOf("build-host")
	getenv := t.Getenv
	if opts := t.Getenv("NH_SSHOPTS"); t.tool == peers.Nh && opts != "" && target+builder != "" {
		if !onlyLogsIn(opts) {
			return "NH_SSHOPTS has no effect here; put its flags in " + sshOpts + " instead, and run this again"
		}
		getenv = func(name string) string { return cmp.Or(map[string]string{sshOpts: opts}[name], t.Getenv(name)) }
	}
	if t.isRebuild && getenv(sshOpts) != "" && builder != "" && settings.HostOf(builder) != settings.HostOf(target) {
		return sshOpts + " doesn't apply to another build host; put its settings in your ssh configuration"
	}
	assignments, keep := Variables(getenv, target != "")
	t.before = append(t.before, assignments...)
	if keep != nil {
		t.notes = append(t.notes, "keep "+strings.Join(keep, ", ")+" set for this command")
	}
	if t.isRebuild {
		return t.useUserOfSSH(target, builder)
	}
	return t.overrideLogin()
}

// useUserOfSSH lets the ssh configuration choose the user for a host that has none, as nixos-rebuild and nh do.
func (t *translation) useUserOfSSH(target, builder string) (why string) {
	elevatesByItself := t.tool == peers.Nh && target != "" && !strings.HasPrefix(strings.TrimPrefix(target, "ssh://"), nodemap.Root+"@")
	if elevatesByItself && !t.hasAny("sudo", "elevate") {
		t.add("--sudo")
	}
	lacksUser := func(host string) bool { return host != "" && !strings.Contains(host, "@") }
	if (lacksUser(target) || lacksUser(builder)) && t.Getenv(settings.KeyUser) == "" {
		t.before = append(t.before, settings.KeyUser+"="+nodemap.UserOfSSH)
	}
	if !lacksUser(target) {
		return ""
	}
	logins := map[string]login{}
	for _, n := range t.selectedNodes() {
		if origin := n.Origins["ssh.user"]; origin != "" && origin != settings.KeyUser { // the map wins over that variable
			logins[n.Name] = login{User: nodemap.UserOfSSH}
		}
	}
	return t.overlay(logins)
}

// overrideLogin translates --ssh-user and --ssh-opts of deploy-rs.
func (t *translation) overrideLogin() (why string) {
	user, ssh := t.their("ssh-user"), othertools.ReadFlags(strings.Fields(t.their("ssh-opts")))
	if len(ssh.Ours) > 0 {
		t.drop("ssh's "+strings.Join(ssh.Ours, " "), "deploy-ssh decides that itself")
	}
	if ssh.Config != "" {
		t.add("--ssh-config", ssh.Config)
	}
	switch {
	case ssh.Unknown != "":
		return "there is no option for ssh's " + ssh.Unknown
	case ssh.User != "":
		return "name the user with --ssh-user, and not in --ssh-opts"
	}
	if user == "" && len(ssh.Options) == 0 {
		return ""
	}
	logins := map[string]login{}
	for _, n := range t.selectedNodes() {
		l := login{User: user, Options: ssh.Options}
		if user != "" && user != nodemap.Root && user != n.SSH.User && len(n.Elevate) == 0 {
			l.Elevate = nodemap.Sudo // as deploy-rs does for a profile of another user
		}
		logins[n.Name] = l
	}
	if len(logins) == 0 {
		return "the nodes that need this login can't be listed; deploy-ssh list says why"
	}
	return t.overlay(logins)
}

// overlay gives nodes logins that win over the flake. Of our variables, only a node's own entry in the overlay does that.
func (t *translation) overlay(logins map[string]login) (why string) {
	switch {
	case len(logins) == 0:
		return ""
	case t.Getenv(settings.KeyOverlay) != "":
		return "the login belongs in " + settings.KeyOverlay + ", which is already set"
	}
	text, _ := json.Marshal(map[string]any{"nodes": logins}) // it has only strings
	t.before = append(t.before, settings.KeyOverlay+"="+shell.Line(string(text)))
	return ""
}

// selectedNodes lists the nodes of the translated line, with the logins that the map gives them.
func (t *translation) selectedNodes() []nodemap.Node {
	list, _, _ := t.Root().Find([]string{"list"}) // list is one of our verbs
	args := slices.Clone(t.words)
	for _, words := range t.flags {
		if f := list.Flags().Lookup(flagName(words)); f != nil && !f.Hidden && f.Name != "target-host" {
			args = append(args, words...)
		}
	}
	return t.Nodes(slices.Concat(args, []string{"--"}, t.afterDash))
}
