package cli

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func newRollback(p Process) *cobra.Command {
	f := &mapFlags{verb: pipeline.Rollback}
	cmd := &cobra.Command{
		Use:   "rollback [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "Undo a deploy, or roll hosts back to an earlier system",
		Long: `Returns each node that you name to its last good system, and makes that the boot default.
Without names, it undoes the last change, whoever made it, on the hosts that have it; tags,
globs and --all only select the hosts to consider. Run it again to go further back. With
--to COMMIT, each selected host returns to the system that it had at that commit. A rollback
restores no data and doesn't change your flake, so revert the bad commit afterwards.`,
		Example: `  deploy-ssh rollback web                   back to its last good system
  deploy-ssh rollback                       undo the fleet's last change
  deploy-ssh rollback --run                 undo this machine's last deploy
  deploy-ssh rollback web --to 41           return to generation 41
  deploy-ssh rollback --all --to 181abb28   return the fleet to that commit
  deploy-ssh rollback web --freeze          and keep deploys away from web
  deploy-ssh rollback web.home              roll back only the profile home
  deploy-ssh rollback web --force-unlock    stop a deploy that hangs
  deploy-ssh rollback --target-host HOST    roll back without the flake`,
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
			if f.back.Commit != "" && !f.given("target-host") && !f.retry && !f.source.Combined {
				f.accept = func(m nodemap.Map) error { return cmp.Or(f.checkFolder(p, m), f.requireSelection(m)) }
			}
			return f.deploy(cmd.Context(), p)
		},
	}
	f.add(cmd.Flags(), "print JSON lines instead of text")
	f.addSwitch()
	f.asker.add(cmd.Flags())
	f.addLogin()
	f.addReplace()
	f.addNoSecrets("don't upload missing secrets, and roll back even if the target needs them")
	cmd.Flags().Lookup("goal").Usage = "how far to go: dry-activate, test, boot or switch"
	cmd.Flags().Var(rollbackTarget{&f.back}, "to", "roll back to `TARGET`: a generation's number, or a commit such as 181abb28 or HEAD~3 (default: the last good system before the present one)")
	cmd.Flags().VarPF(freezeFirst{&f.back}, "freeze", "", "first freeze the selected hosts, so that no deploy undoes the rollback; `REASON` tells your colleagues why").NoOptDefVal = withoutReason
	cmd.Flags().String("run", "", "undo this machine's last deploy that changed a host, or `RUN`: the name of any machine's run, or a report file")
	cmd.Flags().Lookup("run").NoOptDefVal = lastRun
	cmd.Flags().BoolVar(&f.back.TakeOver, "force-unlock", false, "take the lock from a deploy that is in progress instead of waiting, and stop its switch; that deploy makes no further changes")
	return cmd
}

// confirmRollback ends the run unless the operator wants to undo a change that may not be the last one.
func (d *timedPrompt) confirmRollback(ctx context.Context) error {
	answer := noAnswer
	d.inTurn(ctx, func() { answer = d.ask(ctx, timedQuestion{text: "Roll back anyway?", otherwise: "Continuing"}) })
	if answer == answerYes || answer == noAnswer || ctx.Err() != nil { // an interrupted run starts no node
		return nil
	}
	d.out.backlog.drain()
	say(d.process.Stderr, "cancelled; no host was changed")
	return exitCode(verdict.ExitFailed)
}
