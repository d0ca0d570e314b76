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
		Short: "Roll hosts back to an earlier generation",
		Long: `Returns each host to the last system that ran there before the present one, and makes it
the boot default. Systems that were rolled back from, have never run or failed to boot
are skipped. If the host was only set to boot another system, the running one stays.
"deploy-ssh generations" marks the target, and --to chooses another one.

The old system is already on the host, so no system is evaluated, built or copied, only
programs that the nodes' steps need. Secrets that a failed deploy replaced are restored
together with the system that used them. If that deploy changed only secrets, the host
stays on its generation.

With --retry-failed, each host goes to the generation that its failed rollback chose.`,
		Example: `  deploy-ssh rollback web
  deploy-ssh rollback web --to 41 --ask`,
		Args: refAndNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.checkSwitch(); err != nil {
				return err
			}
			if f.Goal == job.GoalBuild || f.Goal == job.GoalPush {
				return usageError{fmt.Errorf("rollback has no --goal %s, because earlier generations are on the host already", f.Goal)}
			}
			f.takeArguments(cmd, args)
			return f.deploy(cmd.Context(), p, pipeline.Rollback)
		},
	}
	f.add(cmd.Flags(), "print JSON lines instead of text")
	f.addSwitch()
	f.addAsk()
	f.addLogin()
	f.addReplace()
	f.addNoSecrets("don't upload secrets again after a reboot, for example if you don't have the decryption key")
	cmd.Flags().Lookup("goal").Usage = "how far to go: dry-activate, test, boot or switch"
	cmd.Flags().Var(count{&f.Generation, 0}, "to", "roll back to this `GENERATION` number (default: the last good one before the present system)")
	cmd.Flags().BoolVar(&f.TakeOver, "force-unlock", false, "take the lock from a deploy that is in progress instead of waiting; that deploy makes no further changes")
	return cmd
}
