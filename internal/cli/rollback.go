package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

func newRollback(p Process) *cobra.Command {
	f := &mapFlags{Options: pipeline.Options{SettingsOnly: true}}
	cmd := &cobra.Command{
		Use:   "rollback [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "Undo a deploy, or roll hosts back to an earlier system",
		Long: `Returns each host to its last good system, and makes that the boot default. Systems that
were rolled back from, have failed or have never run are skipped. "deploy-ssh generations"
marks the target, and --to chooses another one. No system is built or copied.

Each rollback goes one system further back, with these exceptions. After an automatic
rollback, the first one leaves the host where it is. A host that you don't name stays if
the last deploy didn't change it, or if it has already left that deploy's
system and other selected hosts have not.

--run undoes one deploy: each host that it changed returns to the system and profiles that
it had before. Hosts that were deployed since are left alone. It is safe to repeat.
Without a value it means this machine's last deploy. If there is none, or the hosts show a
newer one, it refuses and names that one; --run=RUN works on any machine.

Secrets that a failed deploy replaced are restored too. With --target-host, you need no flake.`,
		Example: `  deploy-ssh rollback --run
  deploy-ssh rollback web
  deploy-ssh rollback web --to 41 --ask
  deploy-ssh rollback --target-host root@10.0.0.2`,
		Args: func(cmd *cobra.Command, args []string) error {
			if err := f.checkRun(args); err != nil {
				return usageError{err}
			}
			return refAndNodes(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			f.Started = time.Now()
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
	f.addNoSecrets("don't upload missing secrets, and roll back even if the target needs them")
	cmd.Flags().Lookup("goal").Usage = "how far to go: dry-activate, test, boot or switch"
	cmd.Flags().Var(count{&f.Generation, 0}, "to", "roll back to this `GENERATION` number (default: the last good one before the present system)")
	cmd.Flags().String("run", "", "undo this machine's last deploy that changed a host, or `RUN`: the name of any machine's run, or a report file")
	cmd.Flags().Lookup("run").NoOptDefVal = lastRun
	cmd.Flags().BoolVar(&f.TakeOver, "force-unlock", false, "take the lock from a deploy that is in progress instead of waiting, and stop its switch; that deploy makes no further changes")
	return cmd
}
