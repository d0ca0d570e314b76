package cli

import (
	"cmp"
	"errors"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

type applyFlags struct {
	mapFlags
	planFile string
	// dryRun is a flag of the verb build.
	dryRun bool
	// fingerprint is the value of [fingerprintFlag].
	fingerprint string
}

// needsVerb ends a command line without a verb at another tool's map. Somebody who tries us must not deploy by accident.
type needsVerb struct{ tool string }

func (needsVerb) Error() string {
	return "the command is missing; to deploy from another tool's configuration, write deploy-ssh apply with these arguments"
}

func (f *applyFlags) add(flags *pflag.FlagSet) {
	f.mapFlags.add(flags, "print JSON lines instead of text")
	f.addStorePath()
	f.addReplace()
	f.addSettings(forApply)
	f.addSwitch()
	f.asker.add(flags)
	f.addLogin()
	f.addNoSecrets("don't touch the secrets on the hosts, for example if you don't have the decryption key")
	f.addBuild()
	flags.StringVar(&f.building.KeepResult, "keep-result", "", "keep the built systems from garbage collection with result-NODE links in `DIR` (default: the current folder)")
	flags.Lookup("keep-result").NoOptDefVal = "."
	flags.Bool(printOutPaths, false, "print the built store paths on standard output, and everything else on standard error (as in nix build)")
	flags.Lookup(printOutPaths).Hidden = true
	f.copy.add(flags)
	limitVar(flags, &f.copy.Timeout, "copy-timeout", closure.DefaultTimeout, positive, "time limit for copying one closure")
	flags.BoolVar(&f.building.Relay, "build-host-relay", false, "copy closures from the build host through this machine, so that hosts never log in to the build host")
	flags.BoolVar(&f.job.Force, "force", false, "activate, run steps and upload secrets even if they are up to date; with --reboot, also reboot hosts that have already booted their system")
	flags.StringVar(&f.planFile, "plan", "", "deploy exactly what plan --out saved in `FILE`, skipping hosts that have changed since")
}

func (f *applyFlags) check() error {
	switch {
	case f.job.Deploy.OnTarget() && f.job.Goal == job.GoalBuild:
		return usageError{errors.New("--build-on-target can't be used with --goal build: that goal contacts no host; --goal push builds on the hosts and activates nothing")}
	case f.job.Deploy.OnTarget() && f.building.KeepResult != "":
		return usageError{errors.New("--keep-result can't be used with --build-on-target: the hosts build the systems, and their system profiles keep them")}
	}
	return cmp.Or(f.checkOutPaths(), f.checkCopy(), f.checkBuildHost(), f.checkSwitch())
}

// checkBuildHost refuses the flags that contradict --build-host.
func (f *applyFlags) checkBuildHost() error {
	switch {
	case f.job.Deploy.BuildHost == nil || *f.job.Deploy.BuildHost == "":
	case f.job.Deploy.OnTarget():
		return usageError{errors.New("--build-host can't be used with --build-on-target: choose one, or set deploy.buildHost and deploy.buildOnTarget for individual nodes")}
	case f.building.KeepResult != "":
		return usageError{errors.New("--keep-result can't be used with --build-host: the systems never reach this machine")}
	case f.copy.via.to != "":
		return usageError{errors.New("--via-cache can't be used with --build-host: this machine has nothing to push; let the build host push to a substituter of the hosts")}
	}
	return nil
}

func newApply(p Process) *cobra.Command { return applyWith(p, &applyFlags{}) }

// applyWith makes the verb apply with these flags. The program without a verb has its own.
func applyWith(p Process, f *applyFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "apply [GOAL] [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "Deploy the named nodes, or all nodes",
		Long: `Builds each node's system, then deploys the nodes one at a time, in the order of the map.
For each one it copies the closure, uploads secrets, activates the system, checks that units
and SSH still work, and only then makes it the boot default. If a node fails, the
remaining nodes are still deployed. Hosts that are up to date are left alone, except
for changed secrets and steps whose checks fail.

NODE is a name, a glob such as 'web-*', or a tag such as @eu. GOAL is a value of --goal,
so "apply test web" activates web's system without making it the boot default.

If the connection drops, the activation continues on the host; run the same command again
to follow it. If nobody can log in within two minutes after the activation, the host rolls
back by itself (--confirm-timeout).`,
		Example: `  deploy-ssh apply
  deploy-ssh apply web db --ask
  deploy-ssh apply --local
  deploy-ssh apply 'web-*' --exclude web-3
  deploy-ssh apply @eu --reboot=needed
  deploy-ssh apply ../fleet#staging --json
  deploy-ssh apply --plan fleet.plan
  deploy-ssh apply web --target-host ann@10.0.0.2 --sudo`,
		Args: refOrPlan,
		RunE: func(cmd *cobra.Command, args []string) error {
			err := f.apply(cmd, p, args)
			hintAtModule(p, err)
			return err
		},
	}
	f.add(cmd.Flags())
	cmd.Flags().StringVar(&f.fingerprint, fingerprintFlag, "", "for the OpenTofu module: the `DIGEST` that the node must have, or print to show it and deploy nothing")
	cmd.Flags().Lookup(fingerprintFlag).Hidden = true
	return cmd
}

// apply runs the verb apply, and the verbs that are short for it.
func (f *applyFlags) apply(cmd *cobra.Command, p Process, args []string) (err error) {
	f.verb = pipeline.Apply
	a := f.takeArguments(cmd, args)
	if err := cmp.Or(f.takeGoal(p, a), f.check()); err != nil {
		return err
	}
	defer func() { f.endAttempt(p, err) }()
	if f.given("plan") && !f.dryRun {
		if err := f.takePlan(p); err != nil {
			return err
		}
	}
	if noFlake(f.source.NixArgs) && f.given("target-host") { // that flag accepts only one node
		f.nodes.NeedsNodes = ""
	}
	f.accept = func(m nodemap.Map) error {
		isOnlyTheirs := func(n nodemap.Node) bool { return n.Selected && n.Theirs != nil && n.Extension == nil }
		if f.withoutVerb && m.Tool != "" && (!m.ListsOwnNodes() || slices.ContainsFunc(m.Nodes, isOnlyTheirs)) {
			return usageError{needsVerb{m.Tool}}
		}
		return cmp.Or(checkGoalWord(m, a.goal), f.checkFolder(p, m))
	}
	if f.dryRun {
		return f.buildDryRun(cmd.Context(), p)
	}
	if f.given(fingerprintFlag) {
		return f.applyFingerprinted(cmd.Context(), p)
	}
	return f.deploy(cmd.Context(), p)
}
