package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
)

// This file has the verbs of nixos-rebuild, which are short for apply with a goal.

func newSwitch(p Process) *cobra.Command {
	return withGoal(p, job.GoalSwitch, &cobra.Command{
		Use:   "switch [FLAKE] NODE... [flags] [-- NIX ARGS]",
		Short: "Deploy the named nodes, like nixos-rebuild switch",
		Long: `Builds each node's system, copies it to the host, activates it and makes it the boot
default. This is apply --goal switch, except that you must name the nodes or pass --all.
Unlike nixos-rebuild, it needs --local to update this machine.`,
		Example: `  deploy-ssh switch web
  deploy-ssh switch --all
  deploy-ssh switch --local
  deploy-ssh switch --flake .#web --target-host root@10.0.0.2`,
	})
}

func newBoot(p Process) *cobra.Command {
	return withGoal(p, job.GoalBoot, &cobra.Command{
		Use:   "boot [FLAKE] NODE... [flags] [-- NIX ARGS]",
		Short: "Make the new system the boot default, without activating it",
		Long: `Builds each node's system, copies it to the host and makes it the boot default. The host
keeps running its current system until it reboots. This is apply --goal boot, except that
you must name the nodes or pass --all.`,
		Example: `  deploy-ssh boot web
  deploy-ssh boot web --reboot`,
	})
}

func newBuild(p Process) *cobra.Command {
	return withGoal(p, job.GoalBuild, &cobra.Command{
		Use:   "build [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "Build the nodes' systems without contacting their hosts",
		Long: `Builds the systems of the named nodes, or of all nodes, and shows their store paths. It
needs none of the nodes' keys or passwords. This is apply --goal build.`,
		Example: `  deploy-ssh build
  deploy-ssh build --dry-run
  deploy-ssh build web --keep-result
  deploy-ssh build web --print-out-paths`,
	})
}

// withGoal completes a verb that is apply with a fixed goal.
func withGoal(p Process, goal job.Goal, cmd *cobra.Command) *cobra.Command {
	f := &applyFlags{}
	f.add(cmd.Flags())
	f.nodes.NeedsNodes = cmd.Name()
	hidden := []string{"goal"}
	switch goal {
	case job.GoalBuild:
		cmd.Flags().Lookup(printOutPaths).Hidden = false
		cmd.Flags().BoolVar(&f.dryRun, "dry-run", false, "show what would be compiled and downloaded, and build nothing")
		hidden = append(hidden, flagsForHosts()...)
	case job.GoalBoot:
		hidden = append(hidden, "confirm-timeout")
	}
	for _, name := range hidden {
		if flag := cmd.Flags().Lookup(name); flag != nil {
			flag.Hidden = true
		}
	}
	cmd.Args = refOrPlan
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if f.given("goal") && f.job.Goal != goal {
			return usageError{fmt.Errorf("%s conflicts with --goal %s; use deploy-ssh apply --goal %[2]s", goal, f.job.Goal)}
		}
		if err := f.set.Set("goal", string(goal)); err != nil {
			return err
		}
		return f.apply(cmd, p, args)
	}
	return cmd
}

// flagsForHosts are the flags of apply that only matter to a run that contacts the nodes' hosts. build accepts them, but doesn't list them.
func flagsForHosts() []string {
	names := []string{
		"plan", "build-on-target", "skip-offline", "copy-timeout", "probe-age", "lock-attempts", "lock-interval",
		"switch-timeout", "reconnect-timeout", "settle-time", "boot-timeout", "reboot-timeout",
	}
	names = append(names, flagsIn(copyingFlags, activationFlags, generationFlags, rolloutFlags, "Becoming root")...)
	// These two also leave out a part of the map.
	return slices.DeleteFunc(names, func(name string) bool { return name == "no-steps" || name == "no-secrets" })
}
