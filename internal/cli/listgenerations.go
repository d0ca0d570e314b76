package cli

import (
	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

func newGenerations(p Process) *cobra.Command {
	f := &mapFlags{Options: pipeline.Options{SettingsOnly: true}}
	cmd := &cobra.Command{
		Use:   "generations [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "List the generations on each host; change nothing",
		Long: `Lists the generations of each host's system, the newest last: number, date, version,
kernel, revision and who deployed it. It marks the one that runs and the one that the
next boot starts. rollback --to takes these numbers. It evaluates no system.

The exit code is 0 if every host has answered, and else 1.`,
		Example: `  deploy-ssh generations --on web
  deploy-ssh generations --json`,
		Args: refAndNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			f.takeArguments(cmd, args)
			// It needs the stages of facts: no system and no secret.
			f.Profiles = true
			return f.run(ctx, p, pipeline.Facts, func(run *pipeline.Pipeline, out *output) error {
				return out.exit(summarize(ctx, out, run.Generations(ctx)))
			})
		},
	}
	f.add(cmd.Flags(), "print the generations of each node as a JSON line")
	f.addLogin()
	traceVar(cmd.Flags(), traceMeaning)
	return cmd
}
