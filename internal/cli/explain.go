package cli

import (
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/explain"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

func newExplain(p Process) *cobra.Command {
	f := &applyFlags{mapFlags: mapFlags{verb: pipeline.Explain, describesUses: true}}
	cmd := &cobra.Command{
		Use:   "explain [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "Show a node's settings and where they come from",
		Long: `Shows each setting of a node with its source: a built-in default, the map's defaults,
the node's own entry, or the environment. It also shows where ssh will connect, which
host key it will accept, and the generated ssh_config. It contacts no host.

` + takesDeployFlags,
		Example: `  deploy-ssh explain web
  deploy-ssh explain --json`,
		Args: refAndNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.check(); err != nil {
				return err
			}
			return f.checked(cmd, p, args, func(m *pipeline.Pipeline) error {
				all := explanations(m)
				if f.json {
					return printJSON(p.Stdout, all)
				}
				_, err := io.WriteString(p.Stdout, strings.Join(lists.Map(all, explain.Node.Text), "\n"))
				return err
			})
		},
	}
	f.addForChecking(cmd.Flags(), "print the explanation as JSON")
	return cmd
}

// explanations describes the selected nodes as a deploy with the same flags would see them.
func explanations(m *pipeline.Pipeline) []explain.Node {
	all := []explain.Node{}
	flags := explain.Flags{Deploy: m.Overrides, Pace: m.Pace.Policy, MaxUnavailable: m.Pace.MaxUnavailable, Given: m.Pace.Given}
	for _, n := range m.Nodes {
		if m.Job.NoSteps {
			n.Before, n.DuringReboot, n.After = nil, nil, nil
		}
		if m.SkipsSecrets() {
			n.Secrets = nil
		}
		e := explain.Of(n, m.Map, flags, connectionOf(m.Identities[n.Name]))
		e.Uses = m.Uses[n.Name]
		e.ClientConfig = explain.Setting{Value: m.SSHConfig, Origin: settings.KeyConfig}
		all = append(all, e)
	}
	return all
}

func connectionOf(id *ssh.Identity) explain.Connection {
	c := explain.Connection{
		Address: id.Effective.Get("hostname"), Port: id.Effective.Get("port"), User: id.Effective.Get("user"), Here: id.Here != nil,
		Jumps: orEmpty(lists.Map(id.Hops, ssh.Hop.String)), ProxyCommand: id.Effective.Get("proxycommand"),
		Fallbacks: lists.Map(id.Fallbacks, func(at *ssh.Identity) string { return connectionOf(at).Destination() }),
		HostKey:   id.Trust(), Weakened: orEmpty(id.Weakened), KnownHosts: orEmpty(id.KnownHosts), SavedKeys: id.Saved,
		Notes: orEmpty(id.Notes), Config: id.Config,
	}
	if id.Settings.Check == ssh.Strict {
		c.SavedKeys = ""
	}
	if id.NotHere != "" {
		c.Notes = append(c.Notes, id.NotHere)
	}
	if c.Here {
		c.Address = "localhost"
	}
	return c
}

// orEmpty returns a list that JSON shows as [], never as null.
func orEmpty(list []string) []string { return append([]string{}, list...) }
