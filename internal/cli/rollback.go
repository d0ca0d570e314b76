package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

func newRollback(p Process) *cobra.Command {
	f := &mapFlags{Options: pipeline.Options{SettingsOnly: true}}
	cmd := &cobra.Command{
		Use:   "rollback [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "Return hosts to an earlier generation",
		Long: `Switches each host back to an earlier generation of its own system profile: the
newest one whose system isn't running, or the one that --to names. After a failed
switch, a host may run another system than its current generation; it then returns to
that generation. rollback evaluates, builds and copies no system, only programs that
the nodes' steps need.

Secrets that a failed deploy has replaced come back with the system that used them. If
that deploy has changed only secrets, the host keeps its generation.

With --retry-failed, each host goes to the generation that its failed rollback chose.`,
		Example: `  deploy-ssh rollback --on web
  deploy-ssh rollback --on web --to 41 --ask`,
		Args: refAndNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.checkSwitch(); err != nil {
				return err
			}
			if f.Goal == job.GoalBuild || f.Goal == job.GoalPush {
				return usageError{fmt.Errorf("--goal %s: an earlier generation is on the host already", f.Goal)}
			}
			f.takeArguments(cmd, args)
			return f.deploy(cmd.Context(), p, pipeline.Rollback)
		},
	}
	f.add(cmd.Flags(), "print the records of the run as JSON lines instead of the table")
	f.addSwitch()
	f.addAsk()
	f.addLogin()
	f.addReplace()
	f.addNoSecrets("don't place the secrets that a host loses by a reboot, as when you have no key at hand")
	cmd.Flags().Lookup("goal").Usage = "how far to go: dry-activate, test, boot or switch"
	cmd.Flags().Var(count{&f.Generation, 0}, "to", "return to the `GENERATION` of this number (default: the newest one that isn't running)")
	cmd.Flags().BoolVar(&f.TakeOver, "take-over", false, "don't wait for a deploy that holds a host; that deploy stops making changes")
	return cmd
}
