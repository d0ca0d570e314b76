package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/delta"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
)

type applyFlags struct {
	mapFlags
	switchFlags
	buildFlags
	results  resultFlags
	secrets  secretFlags
	copy     copyFlags
	force    bool
	planFile string

	overwrite bool
}

func (f *applyFlags) add(flags *pflag.FlagSet) {
	f.mapFlags.add(flags, "print the records of the run as JSON lines instead of the table")
	f.addStorePath(flags)
	f.addReplace(flags)
	f.switchFlags.add(flags)
	f.addLogin(flags)
	f.secrets.add(flags, "leave the secrets on the hosts as they are, as when you have no key at hand")
	f.buildFlags.add(flags)
	f.generations.addKeep(flags)
	f.results.add(flags)
	f.copy.add(flags)
	f.buildHost.addRelay(flags)
	flags.BoolVar(&f.force, "force", false, "take steps and write secrets even where they are as wanted already; with --reboot, also reboot hosts that have booted their system")
	flags.BoolVar(&f.overwrite, "overwrite", false, "deploy even if that undoes somebody else's deploy or rollback")
	flags.StringVar(&f.planFile, "plan", "", "deploy the systems of the plan in `FILE`, which plan --out wrote, to the hosts that have not changed since")
}

func (f *applyFlags) check() error {
	return cmp.Or(f.results.check(f.goal), f.copy.check(), f.checkBuildHost(), f.switchFlags.check())
}

func newApply(p Process, f *applyFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "apply [GOAL] [FLAKE] [flags] [-- NIX ARGS]",
		Short: "Deploy the nodes of a map",
		Long: `Evaluates the node map and builds each system. For each node, in list order, it then
copies the closure to the host, places its secrets, activates the system there, checks
the host, and makes the boot entry. The node's steps come before and after the
activation. When a node fails, deploy-ssh still deploys the next ones.

GOAL is a value of --goal: apply boot means apply --goal boot.

A host that already runs and boots its system costs one connection and one command. It
still gets secrets that have changed, and each step after the activation whose check no
longer holds.
If the connection is lost or the deployer dies, the switch continues on the host.
Run the same command again to follow it: without that new login, the host goes back
to its old system two minutes after the switch (--confirm).`,
		Example: `  deploy-ssh apply
  deploy-ssh apply --on 'web-*' --exclude web-3
  deploy-ssh apply --confirm 0
  deploy-ssh apply --reboot=needed
  deploy-ssh apply ../fleet#staging --json
  deploy-ssh apply --plan fleet.plan
  deploy-ssh apply --on web --target-host ann@10.0.0.2 --sudo`,
		Args: refOrPlan,
		RunE: func(cmd *cobra.Command, args []string) error {
			a := argumentsOf(cmd, args)
			if err := f.takeGoal(p, a); err != nil {
				return err
			}
			if cmd.Flags().Changed("plan") {
				return f.applyPlan(cmd.Context(), p, a.nix)
			}
			return f.run(cmd.Context(), p, a.ref, a.nix)
		},
	}
	f.add(cmd.Flags())
	return cmd
}

// run evaluates the map, builds the systems and deploys them.
func (f *applyFlags) run(ctx context.Context, p Process, ref string, nixArgs []string) error {
	if err := f.check(); err != nil {
		return err
	}
	f.changesHosts = f.goal != fleet.GoalBuild
	out := f.begin(p, &f.mapFlags, "apply", ref, p.Dir, nixArgs)
	defer out.close()

	m, err := f.prepareSettings(ctx, p, out, flake.Request{Ref: ref, Args: nixArgs})
	var nothing nothingToRetry
	if errors.As(err, &nothing) {
		return nothing.exit(ctx, out, f.json)
	}
	if err != nil {
		return err
	}
	defer m.close()
	f.buildHost.name = m.unlessHere(f.buildHost.name)
	source := m.origin(ctx, p)
	if err := f.inherit(m.rollout); err != nil {
		return err
	}
	secrets, err := f.openVault(ctx, p, m.nodes)
	if err != nil {
		return err
	}
	building, stop := context.WithCancel(ctx)
	defer stop()
	builds, err := f.startBuilds(building, p, out, m, func(ctx context.Context, build func(nodemap.Node)) error {
		err := m.onlineSystems(ctx, out, f.goal, f.requirePins, here(f.overrides(), f.noSteps, build))
		m.plan.Notes = append(out.forecast(f.goal, m.online()), m.plan.Notes...)
		return m.announce(out, err)
	})
	if err != nil {
		return err
	}
	fleet := f.copyingFleet(p, out, m, secrets)
	fleet.Source, fleet.Owners = source, f.owners(p, m.loaded, ref, nixArgs)
	fleet.BuildThere = &closure.Build{Limit: f.buildTimeout, Logs: f.logs}
	fleet.Offline = m.offline
	release, err := f.buildElsewhere(ctx, p, &f.connections, m, fleet, buildHostOf(f.overrides()))
	if err != nil {
		stop()
		_, _ = builds.wait() // it only says that it was stopped
		return err
	}
	defer release()
	run := fleet.Start(ctx, m.nodes)
	built := slices.DeleteFunc(m.online(), func(n nodemap.Node) bool { return n.BuildsElsewhere(f.overrides()) })
	watchBuilds(builds.running, p, built, run.Supply)
	buildErrors, err := builds.wait()
	if err == nil {
		err = f.results.link(ctx, p, built, buildErrors)
	}
	if err != nil {
		run.Abandon()
		return err
	}
	return out.deploy(ctx, func() []report.Result { return run.Deploy(ctx, buildErrors) })
}

// copyingFleet returns a fleet that copies closures to its hosts.
func (f *applyFlags) copyingFleet(p Process, out *output, m prepared, secrets *vault.Vault) *fleet.Fleet {
	fleet := f.fleet(m.identities, f.connections.command, out)
	fleet.Copier, fleet.Local, fleet.Force = f.copy.engine(p), p.local(), f.force
	fleet.Vault, fleet.NoSecrets = secrets, f.secrets.none
	fleet.Deploy = f.overrides()
	fleet.Copier.Runner, fleet.Copier.Options, fleet.Copier.NoCheck = p.local(), m.options, f.noCheck
	return fleet
}

// openVault reads the secrets that the run needs. A run that activates nothing needs none.
func (f *applyFlags) openVault(ctx context.Context, p Process, nodes []nodemap.Node) (*vault.Vault, error) {
	f.secrets.reboots = mayReboot(f.goal, f.overrides())
	if f.reboot != nodemap.RebootAlways && f.goal != fleet.GoalSwitch && f.goal != fleet.GoalTest {
		return nil, nil
	}
	return f.secrets.openVault(ctx, p, nodes, !f.noSteps)
}

// engine returns what copies closures; the caller says how it runs Nix.
func (f *copyFlags) engine(p Process) closure.Engine {
	e := newEngine(p, f.compression)
	e.Timeout, e.Via = f.timeout, f.via.cache(p)
	return e
}

// newEngine keeps patches in /var/tmp, because /tmp is often in memory.
func newEngine(p Process, c binarycache.Compression) closure.Engine {
	e := closure.New(c)
	e.Packer = delta.NewPacker("", cmp.Or(p.getenv("TMPDIR"), "/var/tmp"))
	return e
}

// cache returns the binary cache of --via-cache; nil without one.
func (f *viaFlags) cache(p Process) *closure.Via {
	if f.to == "" {
		return nil
	}
	via := f.via
	via.Store, via.NixConfig = p.getenv("NIX_REMOTE"), p.getenv("NIX_CONFIG")
	return via.Ready()
}
