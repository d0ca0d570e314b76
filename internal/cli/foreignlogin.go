package cli

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/othertools"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// chooseLogin translates --ssh-user and --ssh-opts of deploy-rs, and reports whether it could. They win over the flake. Of
// our variables, only a node's own entry in the overlay does that, so this reads the map for the names of the nodes.
func (t *translation) chooseLogin(ctx context.Context, p Process) bool {
	user, ssh := t.their("ssh-user"), othertools.ReadFlags(strings.Fields(t.their("ssh-opts")))
	if len(ssh.Ours) > 0 {
		t.drop("ssh's "+strings.Join(ssh.Ours, " "), "deploy-ssh decides that itself")
	}
	if ssh.Config != "" {
		t.add("--ssh-config", ssh.Config)
	}
	if ssh.Unknown != "" {
		return false
	}
	if user == "" && len(ssh.Options) == 0 {
		return true
	}
	nodes := t.selectedNodes(ctx, p)
	if len(nodes) == 0 || p.getenv(settings.KeyOverlay) != "" {
		return false
	}
	type entry struct {
		User    string   `json:"user,omitempty"`
		Options []string `json:"options,omitempty"`
		Elevate string   `json:"elevate,omitempty"`
	}
	entries := map[string]entry{}
	for _, n := range nodes {
		e := entry{User: user, Options: ssh.Options}
		if user != "" && user != nodemap.Root && user != n.SSH.User && len(n.Elevate) == 0 {
			e.Elevate = nodemap.Sudo // as deploy-rs does for a profile of another user
		}
		entries[n.Name] = e
	}
	overlay, err := json.Marshal(map[string]any{"nodes": entries})
	t.before = append(t.before, settings.KeyOverlay+"="+shell.Line(string(overlay)))
	return err == nil
}

// selectedNodes lists the nodes of the translated line; none if that fails. It prints nothing and contacts no host.
func (t *translation) selectedNodes(ctx context.Context, p Process) []nodemap.Node {
	f, cmd := &mapFlags{verb: pipeline.List}, &cobra.Command{Use: "apply"}
	f.add(cmd.Flags(), "")
	args := slices.Clone(t.words)
	for _, words := range t.flags {
		if name := flagName(words); cmd.Flags().Lookup(name) != nil && name != "target-host" {
			args = append(args, words...)
		}
	}
	if cmd.Flags().Parse(joinOptions(slices.Concat(args, []string{"--"}, t.afterDash))) != nil {
		return nil
	}
	f.takeArguments(cmd, cmd.Flags().Args())
	p.Stdin, p.Stderr, p.display = nil, io.Discard, display{}
	m, err := f.load(ctx, p)
	if err != nil {
		return nil
	}
	defer m.Close()
	return m.Nodes
}
