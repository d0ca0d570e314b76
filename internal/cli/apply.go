package cli

import (
	"cmp"
	"errors"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

type applyFlags struct {
	mapFlags
	planFile string
}

// errNeedsVerb ends a command line without a verb at another tool's map. Somebody who tries us must not deploy by accident.
var errNeedsVerb = usageError{errors.New("the command is missing; to deploy another tool's map, write deploy-ssh apply with these arguments")}

func (f *applyFlags) add(flags *pflag.FlagSet) {
	f.mapFlags.add(flags, "print the records of the run as JSON lines instead of the table")
	f.addStorePath()
	f.addReplace()
	f.addSwitch()
	f.addAsk()
	f.addGoBack("return a host to its old system and secrets if the activation or units fail; --go-back=false turns that off")
	f.addLogin()
	f.addNoSecrets("leave the secrets on the hosts as they are, as when you have no key at hand")
	f.addBuild()
	f.generations.addKeep(flags)
	flags.BoolVar(&f.onTarget, "build-on-target", false, "let each host build its own system, with its own Nix settings")
	flags.StringVar(&f.KeepResult, "keep-result", "", "protect the built systems from the garbage collector with links result-NODE in `DIR` (default: the working directory)")
	flags.Lookup("keep-result").NoOptDefVal = "."
	f.copy.add(flags)
	limitVar(flags, &f.CopyTimeout, "copy-timeout", closure.DefaultTimeout, positive, "how long the copy of one closure may take")
	flags.BoolVar(&f.BuildHostRelay, "build-host-relay", false, "pass the closures through this machine, and let no host log in to the build host")
	flags.BoolVar(&f.Force, "force", false, "run steps and write secrets even if they are up to date; with --reboot, also reboot hosts that have already booted their system")
	flags.BoolVar(&f.overwrite, "overwrite", false, "deploy even if that undoes somebody else's deploy or rollback")
	flags.StringVar(&f.planFile, "plan", "", "deploy the systems of the plan in `FILE`, which plan --out wrote, to the hosts that have not changed since")
}

func (f *applyFlags) check() error {
	switch {
	case f.onTarget && f.Goal == job.GoalBuild:
		return usageError{errors.New("--build-on-target with --goal build: that goal contacts no host; --goal push builds on the hosts and activates nothing")}
	case f.onTarget && f.KeepResult != "":
		return usageError{errors.New("--keep-result with --build-on-target: the hosts build the systems, and their system profiles keep them")}
	}
	return cmp.Or(f.checkCopy(), f.checkBuildHost(), f.checkSwitch())
}

// checkBuildHost refuses the flags that contradict --build-host.
func (f *applyFlags) checkBuildHost() error {
	switch {
	case f.Overrides.Builder() == "":
	case f.onTarget:
		return usageError{errors.New("--build-host with --build-on-target: choose one, or set deploy.buildHost and deploy.buildOnTarget node by node")}
	case f.KeepResult != "":
		return usageError{errors.New("--keep-result with --build-host: this machine never gets the systems")}
	case f.copy.via.to != "":
		return usageError{errors.New("--via-cache with --build-host: this machine has nothing to push; let the build host push to a substituter of the hosts")}
	}
	return nil
}

func newApply(p Process, f *applyFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "apply [GOAL] [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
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
  deploy-ssh apply --ask
  deploy-ssh apply --on 'web-*' --exclude web-3
  deploy-ssh apply --confirm 0
  deploy-ssh apply --reboot=needed
  deploy-ssh apply ../fleet#staging --json
  deploy-ssh apply --plan fleet.plan
  deploy-ssh apply --on web --target-host ann@10.0.0.2 --sudo`,
		Args: refOrPlan,
		RunE: func(cmd *cobra.Command, args []string) error { return f.apply(cmd, p, args) },
	}
	f.add(cmd.Flags())
	return cmd
}

// apply runs the verb apply, and the verbs that are short for it.
func (f *applyFlags) apply(cmd *cobra.Command, p Process, args []string) error {
	a := f.takeArguments(cmd, args)
	if err := cmp.Or(f.takeGoal(p, a), f.check()); err != nil {
		return err
	}
	if f.given("plan") {
		if err := f.takePlan(cmd.Context(), p); err != nil {
			return err
		}
	}
	f.Accept = func(m nodemap.Map) error {
		if f.withoutVerb && m.Tool != "" {
			return errNeedsVerb
		}
		return f.checkGoalWord(p, m, a)
	}
	return f.deploy(cmd.Context(), p, pipeline.Apply)
}
