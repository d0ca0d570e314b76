package cli

import (
	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

func newStatus(p Process) *cobra.Command {
	f := &mapFlags{}
	cmd := &cobra.Command{
		Use:   "status [FLAKE] [flags] [-- NIX ARGS]",
		Short: "Show what hosts run and boot, and how it differs; change nothing",
		Long: `Asks each host which system it runs and boots, whether a switch is unfinished or a
reboot is pending, which units have failed, which steps are open or no longer hold, who
holds the switch lock, how earlier deploys ended, and which generations exist. status
reads everything from the host, so a host that can't be reached has no status.

The map's checks and other commands run, here and on the hosts; --untrusted runs none.

The exit code is 0 if every host is as wanted, 5 if one is not, and 1 if one does not
answer.`,
		Example: `  deploy-ssh status
  deploy-ssh status --no-eval --json`,
		Args: refAndNixArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.generations.check(job.GoalSwitch); err != nil {
				return err
			}
			ctx := cmd.Context()
			f.takeArguments(cmd, args)
			return f.run(ctx, p, pipeline.Status, func(run *pipeline.Pipeline, out *output) error {
				return out.exit(summarize(ctx, out, run.Status(ctx)))
			})
		},
	}
	f.add(cmd.Flags(), "print each status as a JSON line")
	f.addStorePath()
	verboseVar(cmd.Flags(), &f.verbose, "show the systems and generations of every node, not only of those that differ")
	cmd.Flags().BoolVar(&f.SettingsOnly, "no-eval", false, "evaluate no system, and show only what hosts run")
	f.addNoSecrets("don't compare the secrets on the hosts, as when you have no key at hand")
	f.addLogin()
	f.generations.add(cmd.Flags())
	return cmd
}
