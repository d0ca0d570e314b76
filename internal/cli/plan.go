package cli

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/planfile"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

type planFlags struct {
	mapFlags
	buildFlags
	reboot                                          nodemap.Reboot
	delta                                           nodemap.Delta
	generations                                     generationFlags
	secrets                                         secretFlags
	noBuild, dryActivate, noSubstitute, requirePins bool
	out                                             string
	overwrite                                       bool
}

func newPlan(p Process) *cobra.Command {
	f := &planFlags{}
	cmd := &cobra.Command{
		Use:   "plan [FLAKE] [flags] [-- NIX ARGS]",
		Short: "Show what apply would change on each host; change nothing",
		Long: `Evaluates the map and builds its systems, as apply does, then asks all hosts in
parallel what they run. It shows which packages change, how much apply would send and
how much of it the hosts' own caches have, whether there is enough space, which steps
would run, which changes need a reboot, and which units fail now. It copies nothing to
a host and changes nothing there.

The map's checks and other commands run, here and on the hosts; --untrusted runs none.

--out writes the plan to a file. apply --plan deploys exactly the systems of that
file, and only to hosts that have not changed since.

The exit code is 0 if apply would deploy every node, and 1 if it would fail on one:
its host does not answer or would refuse the system, or a requirement does not hold.`,
		Example: "  deploy-ssh plan --out fleet.plan\n  deploy-ssh apply --plan fleet.plan",
		Args:    refAndNixArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			a := argumentsOf(cmd, args)
			return f.run(cmd.Context(), p, a.ref, a.nix)
		},
	}
	flags := cmd.Flags()
	f.mapFlags.add(flags, "print each node's plan as a JSON line")
	f.addStorePath(flags)
	f.addReplace(flags)
	f.buildFlags.add(flags)
	flags.BoolVar(&f.noBuild, "no-build", false, "build nothing; the plan shows only the path of a system that is not built")
	flags.BoolVar(&f.dryActivate, "dry-activate", false, "ask hosts that already have the new system which units a switch would stop, restart and start (this briefly takes the host's switch lock)")
	flags.BoolVar(&f.noSubstitute, "no-substitute", false, "don't count on the hosts' substituters, for apply --no-substitute")
	flags.Var(&f.delta, "delta", "estimate what patches save, for apply --delta; `WHEN` is auto (for large copies; the default), always or never")
	rebootVar(flags, &f.reboot, "show which hosts apply --reboot would reboot, and why; `WHEN` is always, needed or never")
	f.secrets.add(flags, "don't compare the secrets on the hosts, for apply --no-secrets")
	flags.BoolVar(&f.requirePins, "require-pins", false, requirePinsMeaning)
	f.addLogin(flags)
	flags.BoolVar(&f.overwrite, "overwrite", false, "plan to deploy even if that undoes somebody else's deploy or rollback")
	f.generations.add(flags)
	f.generations.addKeep(flags)
	flags.StringVar(&f.out, "out", "", "write the plan to `FILE`, for apply --plan")
	traceVar(cmd.Flags(), traceMeaning)
	return cmd
}

func (f *planFlags) check() error {
	if f.noBuild && f.out != "" {
		return usageError{errors.New("--out with --no-build: apply --plan needs systems that are built")}
	}
	return f.generations.check(fleet.GoalSwitch)
}

func (f *planFlags) run(ctx context.Context, p Process, ref string, nixArgs []string) error {
	if err := f.check(); err != nil {
		return err
	}
	f.changesHosts = f.dryActivate || f.out != "" // apply --plan has no selection of its own
	file, err := f.createFile(p, ref)
	if err != nil {
		return err
	}
	defer file.discard()
	out := newOutput(p, f.json, f.noProgress, false)
	out.answers = true
	out.start(ref, "")
	m, err := f.prepareSettings(ctx, p, out, flake.Request{Ref: ref, Args: nixArgs, ForChange: true})
	if err != nil {
		return err
	}
	defer m.close()
	f.secrets.none = f.secrets.none || f.untrusted
	f.buildHost.name = m.unlessHere(f.buildHost.name)
	reboot := ifGiven(f.reboot != "", f.reboot)
	f.secrets.reboots = mayReboot(fleet.GoalSwitch, nodemap.Deploy{Reboot: reboot})
	source := m.origin(ctx, p)
	secrets, err := f.secrets.openVault(ctx, p, m.nodes, true)
	if err != nil {
		return err
	}
	// A plan file needs systems that are built, also those that hosts would build themselves.
	overrides := nodemap.Deploy{BuildOnTarget: ifGiven(f.out != "", false), BuildHost: f.buildHost.name}
	overrides.Substitute = ifGiven(f.set.Changed("no-substitute"), !f.noSubstitute)
	overrides.Reboot, overrides.Delta = reboot, ifGiven(f.delta != "", f.delta)
	var buildErrors map[string]error
	if f.noBuild {
		err = m.systems(ctx, out)
	} else {
		buildErrors, err = f.build(ctx, p, out, m, func(ctx context.Context, build func(nodemap.Node)) error {
			return m.announce(out, m.onlineSystems(ctx, out, fleet.GoalSwitch, f.requirePins, here(overrides, false, build)))
		})
	}
	if err != nil {
		return err
	}
	hosts := fleet.Fleet{Identities: m.identities, RequirePins: f.requirePins, Limits: fleet.DefaultLimits(), Vault: secrets, NoSecrets: f.secrets.none, Local: p.local(), Emit: out.emit}
	hosts.Copier = newEngine(p, binarycache.DefaultCompression)
	hosts.Copier.Runner, hosts.Copier.Options = p.local(), m.options
	hosts.Deploy = f.generations.over(overrides)
	hosts.Offline, hosts.Owners = m.offline, f.owners(p, m.loaded, ref, nixArgs)
	hosts.Source, hosts.Deploy.Overwrite = source, ifGiven(f.set.Changed("overwrite"), f.overwrite)
	if !f.noBuild {
		release, err := f.buildElsewhere(ctx, p, &f.connections, m, &hosts, buildHostOf(overrides))
		if err != nil {
			return err
		}
		defer release()
	}
	options := fleet.PlanOptions{DryActivate: f.dryActivate, NotBuilt: f.noBuild}
	files := map[string]map[string]string{}
	if file != nil {
		options.Fits = planfile.Fits
		for _, n := range m.nodes {
			if found := looseFiles(ctx, p, n); len(found) > 0 { // now, so that a later edit makes the plan stale
				files[n.Name] = found
			}
		}
	}
	all := hosts.Plan(ctx, m.nodes, buildErrors, options)
	code := summarize(ctx, out, all)
	if file != nil && ctx.Err() == nil {
		plan, err := f.planFile(out.began, p, ref, nixArgs, m, source, secrets, files, all)
		if err == nil {
			err = writePlan(file, plan)
		}
		if err != nil {
			say(p.Stderr, "writing the plan to %s: %v", f.out, err)
			return exitCode(verdict.ExitFailed)
		}
		next := "to apply it"
		if code != verdict.ExitGood {
			next = "it has nodes that would fail, so fix them and plan again. To apply it as it is"
		}
		say(p.Stderr, "wrote the plan to %s; %s, run: deploy-ssh apply --plan %s", f.out, next, shell.Line(append([]string{f.out}, f.target.words()...)...))
	}
	return out.exit(code)
}

// planFile is the content of the plan file. files has the [looseFiles] of the nodes that have any.
func (f *planFlags) planFile(began time.Time, p Process, ref string, nixArgs []string, m prepared, source *fleet.Source, secrets *vault.Vault, files map[string]map[string]string, all []report.Planned) (planfile.Plan, error) {
	dir, err := filepath.Abs(or(p.Dir, "."))
	if err != nil {
		return planfile.Plan{}, err
	}
	config, err := configSum(m.clientConfig)
	if err != nil {
		return planfile.Plan{}, err
	}
	plan := planfile.Plan{
		Program: Version, Created: began.UTC().Round(time.Second), ClientConfig: config,
		Source: planfile.Source{Ref: ref, Dir: dir, Whole: len(m.leftOut) == 0, NixArgs: len(nixArgs) > 0, Impure: f.impure, Combined: f.combined},
	}
	plan.NoSecrets, plan.Reboot = f.secrets.none, f.reboot
	plan.Generations = f.generations.over(nodemap.Deploy{})
	var seals planfile.Sealer
	if secrets != nil || len(files) > 0 {
		if seals, err = sealer(p); err != nil {
			return plan, err
		}
		plan.SealedBy = seals.Name()
	}
	for i, n := range m.nodes {
		planned := p.hidden.planned(all[i])
		plan.Nodes = append(plan.Nodes, planfile.Node{Node: n, Planned: planned, Revision: source.Revisions[n.Name], Seals: seals.Seals(n, secrets.Get, files[n.Name])})
	}
	return plan, nil
}
