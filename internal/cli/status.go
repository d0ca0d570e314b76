package cli

import (
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func newStatus(p Process) *cobra.Command {
	f := &mapFlags{verb: pipeline.Status}
	var detailed, prometheus bool
	cmd := &cobra.Command{
		Use:   "status [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "Show which hosts are outdated, broken or need a reboot",
		Long: `Asks each host what it runs and boots, and prints one line per host, the worst last:

  up to date    nothing to do
  unchecked     it shows no problem, but its secrets or steps were not compared
  needs reboot  the new system or its kernel takes effect after a reboot
  drifted       its boot default, a secret or a managed file differs
  outdated      it runs a different system than the flake describes
  restarting    a service has crashed, and has not yet stayed up again
  deploying     a deploy is in progress
  broken        a unit, a check, an activation or a deploy has failed

Below a broken host are the last lines of what has failed, and the commands to run next. -v adds details.
Everything is read from the hosts, so an unreachable host has no status.

status runs the map's checks, here and on the hosts, unless you pass --untrusted.

The exit code is 1 if a host doesn't answer or its secrets can't be read here, 7 if one is broken,
5 if one differs from the flake, and 0 otherwise. --detailed-exitcode adds 7 for a restarting host, and 8
for one that only waits for a reboot. The first of 1, 7, 5 and 8 that applies counts.`,
		Example: `  deploy-ssh status
  deploy-ssh status web -v
  deploy-ssh status @eu --no-eval --json
  deploy-ssh status --prometheus`,
		Args: refAndNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := f.checkGenerations(job.GoalSwitch); err != nil {
				return err
			}
			if prometheus && (f.json || detailed) {
				return usageError{errors.New("--prometheus can't be used with --json or --detailed-exitcode")}
			}
			ctx := cmd.Context()
			f.takeArguments(cmd, args)
			if prometheus {
				return f.printMetrics(ctx, p)
			}
			return f.run(ctx, p, func(run *pipeline.Pipeline, out *output) error {
				all := run.Status(ctx)
				code := summarize(ctx, out, statusOutcomes(all, detailed))
				if slices.ContainsFunc(all, func(s report.Status) bool { return s.Verdict == verdict.EvalFailed }) {
					f.suggestNoEval(p)
				}
				return out.exit(code)
			})
		},
	}
	f.add(cmd.Flags(), "print each status as a JSON line")
	cmd.Flags().BoolVar(&detailed, "detailed-exitcode", false, "also exit with 7 if a service is restarting, and with 8 if a host waits for a reboot")
	cmd.Flags().BoolVar(&prometheus, "prometheus", false, "print metrics for node_exporter's textfile collector, and exit with 0 however the hosts are")
	f.addStorePath()
	verboseVar(cmd.Flags(), &f.verbose, "show each host's systems, generations and earlier deploys, and the diffs of files")
	cmd.Flags().BoolVar(&f.source.NoSystems, "no-eval", false, "only show what the hosts run, without evaluating the flake's systems")
	f.addNoSecrets("don't compare the secrets on the hosts, for example if you don't have the decryption key")
	f.addSettings(forStatus)
	f.addLogin()
	return cmd
}

// statusOutcomes returns what decides the exit code.
func statusOutcomes(all []report.Status, detailed bool) []report.Outcome {
	return lists.Map(all, func(st report.Status) report.Outcome {
		if detailed {
			return report.DetailedStatus{Status: st}
		}
		return st
	})
}
