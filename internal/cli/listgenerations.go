package cli

import (
	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

func newGenerations(p Process) *cobra.Command {
	f := &mapFlags{verb: pipeline.Generations}
	cmd := &cobra.Command{
		Use:   "generations [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "List the generations on each host",
		Long: `Lists each host's system generations, the newest last, with their number, date, version,
kernel, git revision and who deployed them. It marks the running generation and the boot
default. Pass a number to "rollback --to" to return to that generation.

The exit code is 0 if every host answered, and 1 otherwise.`,
		Example: `  deploy-ssh generations web
  deploy-ssh generations --json`,
		Args: refAndNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			ctx := cmd.Context()
			f.takeArguments(cmd, args)
			return f.run(ctx, p, func(run *pipeline.Pipeline, out *output) error {
				return out.exit(summarize(ctx, out, run.Generations(ctx)))
			})
		},
	}
	f.add(cmd.Flags(), "print the generations of each node as a JSON line")
	f.addLogin()
	traceVar(cmd.Flags(), traceMeaning)
	return cmd
}
