package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/report/history"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
)

type rollbackFlags struct {
	mapFlags
	switchFlags
	secrets secretFlags
}

func newRollback(p Process) *cobra.Command {
	f := &rollbackFlags{}
	cmd := &cobra.Command{
		Use:   "rollback [FLAKE] [flags] [-- NIX ARGS]",
		Short: "Return hosts to an earlier generation",
		Long: `Switches each host back to an earlier generation of its own system profile: the
newest one whose system isn't running, or the one that --to names. After a failed
switch, a host may run another system than its current generation; it then returns to
that generation. rollback evaluates, builds and copies no system, only programs that
the nodes' steps need.

With --retry-failed, each host goes to the generation that its failed rollback chose.`,
		Example: `  deploy-ssh rollback --on web
  deploy-ssh rollback --on web --to 41`,
		Args: refAndNixArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			a := argumentsOf(cmd, args)
			return f.run(cmd.Context(), p, a.ref, a.nix)
		},
	}
	f.mapFlags.add(cmd.Flags(), "print the records of the run as JSON lines instead of the table")
	f.switchFlags.add(cmd.Flags())
	f.addLogin(cmd.Flags())
	f.addReplace(cmd.Flags())
	f.secrets.add(cmd.Flags(), "don't place the secrets that a host loses by a reboot, as when you have no key at hand")
	cmd.Flags().Lookup("goal").Usage = "how far to go: dry-activate, test, boot or switch"
	cmd.Flags().Var(count{&f.to, 0}, "to", "return to the `GENERATION` of this number (default: the one before)")
	return cmd
}

func (f *rollbackFlags) run(ctx context.Context, p Process, ref string, nixArgs []string) error {
	if err := f.switchFlags.check(); err != nil {
		return err
	}
	if f.goal == fleet.GoalBuild || f.goal == fleet.GoalPush {
		return usageError{fmt.Errorf("--goal %s: an earlier generation is on the host already", f.goal)}
	}
	f.changesHosts = true
	out := f.begin(p, &f.mapFlags, "rollback", ref, p.Dir, nixArgs)
	defer out.close()
	m, err := f.prepare(ctx, p, out, flake.Request{Ref: ref, Args: nixArgs, SettingsOnly: true})
	var nothing nothingToRetry
	if errors.As(err, &nothing) {
		return nothing.exit(ctx, out, f.json)
	}
	if err != nil {
		return err
	}
	defer m.close()
	if err := f.inherit(m.rollout); err != nil {
		return err
	}
	secrets, err := f.openVault(ctx, p, m.nodes)
	if err != nil {
		return err
	}
	buildErrors, err := f.buildNeeds(ctx, p, out, m)
	if err != nil {
		return err
	}
	hosts := f.fleet(m.identities, f.connections.command, out)
	hosts.Local, hosts.Copier = p.local(), newEngine(p, binarycache.DefaultCompression)
	hosts.Copier.Runner, hosts.Copier.Options = p.local(), m.options
	hosts.Vault, hosts.NoSecrets = secrets, f.secrets.none
	hosts.Source, hosts.Owners = m.origin(ctx, p), f.owners(p, m.loaded, ref, nixArgs)
	hosts.Rollback = &fleet.Rollback{To: f.to, Retried: map[string]int{}}
	for _, n := range m.nodes {
		hosts.Rollback.Retried[n.Name] = history.Target(f.retried, n.Name)
	}
	return out.deploy(ctx, func() []report.Result { return hosts.Run(ctx, m.nodes, buildErrors) })
}

// openVault reads the secrets of steps, and those that hosts may lose by a reboot. The others must not keep a host from
// going back, so it hides only those that are at hand.
func (f *rollbackFlags) openVault(ctx context.Context, p Process, nodes []nodemap.Node) (*vault.Vault, error) {
	f.secrets.reboots = mayReboot(f.goal, f.overrides())
	needed := slices.Clone(nodes)
	for i, n := range needed {
		if !f.secrets.reboots(n) {
			needed[i].Secrets = nil
		}
	}
	secrets, err := f.secrets.openVault(ctx, p, needed, !f.noSteps)
	if err == nil && !f.secrets.none {
		p.hidden.addVault(vault.AtHand(ctx, p.local(), nodes), nodes)
	}
	return secrets, err
}

// buildNeeds builds what the steps of the nodes need; mostly that is nothing.
func (f *rollbackFlags) buildNeeds(ctx context.Context, p Process, out *output, m prepared) (map[string]error, error) {
	var nodes []nodemap.Node
	for _, n := range m.nodes {
		if len(n.Needs) > 0 && !f.noSteps {
			nodes = append(nodes, n)
		}
	}
	if len(nodes) == 0 {
		return nil, nil
	}
	return (&buildFlags{}).build(ctx, p, out, m, func(_ context.Context, build func(nodemap.Node)) error {
		for _, n := range nodes {
			build(n)
		}
		return nil
	})
}
