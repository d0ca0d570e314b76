package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func newRollback(p Process) *cobra.Command {
	f := &mapFlags{verb: pipeline.Rollback}
	cmd := &cobra.Command{
		Use:   "rollback [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "Undo a deploy, or roll hosts back to an earlier system",
		Long: `Without node names, undoes the last change among the selected hosts, whoever made it. The
systems and profiles that still have that change roll back, and all others stay. Run it
again to undo the change before. Tags, patterns and --all only select hosts.

A change is a run that changed a system, a profile or secrets. Consecutive deploys of the
same commit count as one change, including their retries. So do one person's uncommitted
deploys to different hosts within ten minutes, and all switches by other tools since the last
deploy. Rollbacks are not changes, and neither are runs that found nothing to do, uploaded
secrets again after a reboot, or renewed a secret from a command.

A run that changed only secrets is always a change of its own. If it failed, the old secrets
come back. If it succeeded, they are gone: rollback then changes nothing and exits with 1,
however often you repeat it, and shows how to undo the deploy before. If a run also changed
a system or profile, those roll back and the new secrets stay.

If your last deploy failed without changing any selected host, healthy hosts stay, so
"apply || rollback" is safe. If it changed no host at all, the rollback exits with 1. While
an unreachable host may still have a change, no rollback goes past that change.

A node that you name rolls back whatever the last change was, and so does every selected node
with --to. NODE takes back only its system, and NODE.PROFILE only that profile.

A host rolls back to its last good system, and makes that the boot default. It skips systems
that have failed, were rolled back from or have never run; --to chooses any generation.
If a host has rolled back automatically, it still counts as having that change: the first
rollback leaves the host where it is, and the second one goes further.

--run undoes exactly one deploy, including its profiles, and is safe to repeat. It refuses
hosts that were deployed since. Without a value it means this machine's last deploy, and
refuses if a host that it selected has a newer one.`,
		Example: `  deploy-ssh rollback
  deploy-ssh rollback --run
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
			if err := f.checkSwitch(); err != nil {
				return err
			}
			if f.job.Goal == job.GoalBuild || f.job.Goal == job.GoalPush {
				return usageError{fmt.Errorf("rollback has no --goal %s, because earlier generations are on the host already", f.job.Goal)}
			}
			f.takeArguments(cmd, args)
			return f.deploy(cmd.Context(), p)
		},
	}
	f.add(cmd.Flags(), "print JSON lines instead of text")
	f.addSwitch()
	f.addAsk()
	f.addLogin()
	f.addReplace()
	f.addNoSecrets("don't upload missing secrets, and roll back even if the target needs them")
	cmd.Flags().Lookup("goal").Usage = "how far to go: dry-activate, test, boot or switch"
	cmd.Flags().Var(count{&f.back.Generation, 0}, "to", "roll back to this `GENERATION` number (default: the last good one before the present system)")
	cmd.Flags().String("run", "", "undo this machine's last deploy that changed a host, or `RUN`: the name of any machine's run, or a report file")
	cmd.Flags().Lookup("run").NoOptDefVal = lastRun
	cmd.Flags().BoolVar(&f.back.TakeOver, "force-unlock", false, "take the lock from a deploy that is in progress instead of waiting, and stop its switch; that deploy makes no further changes")
	return cmd
}

// confirmRollback ends the run unless the operator wants to undo a change that may not be the last one.
func (d *dangerPrompt) confirmRollback(ctx context.Context) error {
	answer := noAnswer
	d.inTurn(ctx, func() { answer = d.ask(ctx, timedQuestion{text: "Roll back anyway?", otherwise: "Continuing"}) })
	if answer == answerYes || answer == noAnswer || ctx.Err() != nil { // an interrupted run starts no node
		return nil
	}
	d.out.backlog.drain()
	say(d.process.Stderr, "cancelled; no host was changed")
	return exitCode(verdict.ExitFailed)
}
