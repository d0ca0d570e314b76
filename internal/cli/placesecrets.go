package cli

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

type placeFlags struct {
	mapFlags
	verbose, requirePins, force bool
	settle                      time.Duration
	parallel                    int
	given                       func(flag string) bool
}

func newPlaceSecrets(p Process) *cobra.Command {
	f := &placeFlags{}
	cmd := &cobra.Command{
		Use:   "secrets [FLAKE] [flags] [-- NIX ARGS]",
		Short: "Place the nodes' secrets without a deploy, or edit them",
		Long: `Brings the secrets of the node map to the
hosts, and restarts the units that use changed ones. It evaluates no system and changes none.
A host forgets its secrets when it reboots, so run this afterwards. apply places them, too.

deploy-ssh reads all secrets before it contacts a host.`,
		Example: `  deploy-ssh secrets
  deploy-ssh secrets --on db1
  deploy-ssh secrets edit secrets/db.age`,
		Args: refAndNixArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			a := argumentsOf(cmd, args)
			return f.run(cmd.Context(), p, flake.Request{Ref: a.ref, Args: a.nix, SettingsOnly: true})
		},
	}
	flags := cmd.Flags()
	f.given = flags.Changed
	f.add(flags, "print the records of the run as JSON lines instead of the table")
	flags.BoolVar(&f.force, "force", false, "write secrets even where they are as wanted already")
	verboseVar(flags, &f.verbose, "show each phase and all that hosts print")
	flags.BoolVar(&f.requirePins, "require-pins", false, requirePinsMeaning)
	f.addLogin(flags)
	f.addReplace(flags)
	limitVar(flags, &f.settle, "settle", nodemap.DefaultSettle, 0, "how long a service that was restarted must run before it counts as working, if it doesn't tell systemd when it is ready")
	parallelVar(flags, &f.parallel, "work on")
	return cmd
}

func (f *placeFlags) run(ctx context.Context, p Process, r flake.Request) error {
	out := newOutput(p, f.json, f.noProgress, f.verbose)
	out.start(r.Ref, string(fleet.GoalSecrets))
	f.changesHosts = true
	m, err := f.prepare(ctx, p, out, r)
	if err != nil {
		return err
	}
	defer m.close()
	secrets, err := (&secretFlags{}).openVault(ctx, p, m.nodes, false)
	if err != nil {
		return err
	}
	limits := fleet.DefaultLimits()
	limits.Silence = f.connections.command + 10*time.Second
	fleet := fleet.Fleet{
		Identities: m.identities, RequirePins: f.requirePins, Limits: limits, Goal: fleet.GoalSecrets, Vault: secrets, Force: f.force,
		Local: p.local(), Rollout: rollout.Policy{Parallel: f.parallel}, Emit: out.emit, Call: callOf(p, f.set, "secrets", r.Ref, r.Args),
		Owners: f.owners(p, m.loaded, r.Ref, r.Args),
		Deploy: nodemap.Deploy{Settle: ifGiven(f.given("settle"), nodemap.Duration(f.settle))},
	}
	return out.deploy(ctx, func() []report.Result { return fleet.Run(ctx, m.nodes, nil) })
}
