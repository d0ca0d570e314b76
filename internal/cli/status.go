package cli

import (
	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

func newStatus(p Process) *cobra.Command {
	f := &mapFlags{}
	cmd := &cobra.Command{
		Use:   "status [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "Show which hosts are outdated, broken or need a reboot",
		Long: `Asks each host what it runs and boots, and shows one line for each, the worst last:

  as wanted     nothing to do
  needs reboot  only a reboot brings the wanted system, or its kernel
  drifted       its boot entry, a secret or a step's file is not as wanted
  outdated      it runs another system than the map's
  restarting    systemd has just restarted a service, as in a crash loop
  deploying     a deploy is under way
  broken        a unit or a requirement fails, or a deploy was left half-way

Details follow for broken hosts; -v has them for all. status reads everything from
the host, so a host that can't be reached has no status.

The map's checks and other commands run, here and on the hosts; --untrusted runs none.

The exit code is 5 if a host differs from the map, 1 if one does not answer, and else 0.
A failed unit or a kernel that waits for a reboot is no such difference.`,
		Example: `  deploy-ssh status
  deploy-ssh status --no-eval --json`,
		Args: refAndNodes,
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
	verboseVar(cmd.Flags(), &f.verbose, "show each host's systems, generations and earlier deploys, and the diffs of files")
	cmd.Flags().BoolVar(&f.SettingsOnly, "no-eval", false, "evaluate no system, and show only what hosts run")
	f.addNoSecrets("don't compare the secrets on the hosts, as when you have no key at hand")
	f.addLogin()
	f.generations.add(cmd.Flags())
	return cmd
}
