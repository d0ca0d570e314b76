package cli

import (
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

func newHistory(p Process) *cobra.Command {
	f := &mapFlags{verb: pipeline.HostHistory}
	var asksHosts bool
	cmd := &cobra.Command{
		Use:   "history [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "List past deploys and rollbacks",
		Long: `Lists the deploys, rollbacks and uploads of secrets that were started on this machine,
newest first: when, who, which commit, and what happened on which hosts. With nodes or
globs, it lists only the runs that included one of them. "deploy-ssh report RUN" shows the
details of a run, and "deploy-ssh rollback --run=RUN" undoes it.

With --hosts it asks the hosts instead, so it also shows what CI, colleagues and other
tools have done. It prints a row for each change of the fleet, which includes its retries,
and for each freeze. "deploy-ssh rollback --to" takes the commits in that list, and --run
the names of runs. The exit code is 1 if a host doesn't answer.`,
		Example: `  deploy-ssh history
  deploy-ssh history web --json
  deploy-ssh history --hosts @eu`,
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case !asksHosts:
				return onlyFlagsOfLocalHistory(cmd.Flags())
			case f.given("report"):
				return usageError{errors.New("--report can't be used with --hosts, which reads no reports")}
			}
			return refAndNodes(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if !asksHosts {
				return f.listOwnRuns(p, args)
			}
			ctx := cmd.Context()
			f.takeArguments(cmd, args)
			return f.run(ctx, p, func(run *pipeline.Pipeline, out *output) error {
				return out.exit(summarize(ctx, out, run.FleetHistory(ctx).Nodes))
			})
		},
	}
	flags := cmd.Flags()
	f.add(flags, "print the list as JSON; with --hosts, as JSON lines")
	f.addLogin()
	traceVar(flags, traceMeaning)
	flags.BoolVar(&asksHosts, "hosts", false, "ask the hosts what has happened, whoever did it")
	flags.StringVar(&f.reportDir, "report", "", "read the reports in `DIR`"+defaultReportDir)
	return cmd
}

// onlyFlagsOfLocalHistory refuses the flags that are about a flake or its hosts.
func onlyFlagsOfLocalHistory(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		if !slices.Contains([]string{"hosts", "json", "report", "untrusted"}, f.Name) {
			err = usageError{fmt.Errorf("--%s needs --hosts; without that, history only reads this machine's reports", f.Name)}
		}
	})
	return err
}

func (f *mapFlags) listOwnRuns(p Process, nodes []string) error {
	runs, err := pastRuns(p, f.reportDir, nodes)
	if err != nil {
		return err
	}
	if len(runs) == 0 && !f.json {
		say(p.Stderr, "there are no matching runs on this machine; for those of CI and your colleagues, run:\n  deploy-ssh history --hosts")
	}
	return listRuns(p.Stdout, p.colours(p.Stdout), runs, f.json)
}
