package cli

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
)

func newHostKeys(p Process) *cobra.Command {
	f := &mapFlags{verb: pipeline.HostKeys}
	cmd := &cobra.Command{
		Use:   "hostkeys [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "Print the nodes' host keys, without logging in",
		Long: `Prints each host's public keys, ready to paste into the node map as ssh.hostKey. An attacker
on the network could present other keys, so compare the fingerprints with those on the hosts.`,
		Example: `  deploy-ssh hostkeys
  deploy-ssh hostkeys web --json`,
		Args: refAndNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			return f.checked(cmd, p, args, func(m *pipeline.Pipeline) error {
				return showHostKeys(cmd.Context(), p, f.json, m)
			})
		},
	}
	f.add(cmd.Flags(), "print the keys as JSON, in the format of "+settings.KeyNodes)
	traceVar(cmd.Flags(), "ssh's debug log")
	return cmd
}

// shownKeys has the form of a map in the environment.
type shownKeys struct {
	Nodes map[string]shownKey `json:"nodes"`
}

type shownKey struct {
	HostKey string `json:"hostKey"`
}

// showHostKeys prints the keys of one node after the other. It names a node without an
// answer or with a revoked key, and goes on.
func showHostKeys(ctx context.Context, p Process, asJSON bool, m *pipeline.Pipeline) error {
	document := shownKeys{map[string]shownKey{}}
	failed := false
	for _, n := range m.Nodes {
		id := m.Identities[n.Name]
		var keys []string
		var err error
		if why := n.Refusal(false); why != "" {
			err = errors.New(why)
		} else if id.Here == nil {
			keys, err = id.ShowHostKeys(ctx)
		} else if keys = local.This().HostKeys; len(keys) == 0 {
			say(p.Stderr, "%s: this machine has no host key in /etc/ssh, and needs none", n.Name)
			continue
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			failed = true
			say(p.Stderr, "%s: %s", n.Name, err)
		}
		keys = slices.DeleteFunc(keys, func(key string) bool {
			revoked := id.Revokes(key)
			if revoked {
				failed = true
				say(p.Stderr, "%s: the host shows a revoked key, which is omitted:\n  %s", n.Name, hostkeys.Fingerprint(key))
			}
			return revoked
		})
		if len(keys) == 0 {
			continue
		}
		document.Nodes[n.Name] = shownKey{strings.Join(keys, "\n")}
		if !asJSON {
			if _, err := io.WriteString(p.Stdout, pinEntry(n, id, keys)); err != nil {
				return err
			}
		}
	}
	if asJSON {
		if err := printJSON(p.Stdout, document); err != nil {
			return err
		}
	}
	if failed {
		return exitCode(1)
	}
	return nil
}

// pinEntry formats a node's keys for its entry in the node map.
func pinEntry(n nodemap.Node, id *ssh.Identity, keys []string) string {
	var b strings.Builder
	if id.Here != nil {
		report.PrintLine(&b, "# %s is this machine. Its keys in /etc/ssh:", n.Name)
	} else {
		report.PrintLine(&b, "# %s, known to ssh as %s. Compare with the keys in /etc/ssh on the host:", n.Name, id.Effective.KnownAs())
	}
	isPinned := func(key string) bool { return slices.Contains(id.Settings.HostKeys, key) }
	for _, key := range keys {
		pinned := ""
		if isPinned(key) {
			pinned = "  (pinned)"
		} else if id.Pinned {
			pinned = "  (not pinned)"
		}
		report.PrintLine(&b, "#   %s%s", hostkeys.Fingerprint(key), pinned)
	}
	if id.Pinned && !slices.ContainsFunc(keys, isPinned) {
		report.PrintLine(&b, "# WARNING: none of these keys is pinned for the node. This may be another machine.")
	}
	b.WriteString("ssh.hostKey = ''\n")
	for _, key := range keys {
		report.PrintLine(&b, "  %s", key)
	}
	b.WriteString("'';\n")
	return b.String()
}
