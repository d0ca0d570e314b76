package cli

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

// errGenerationsAttribute ends `deploy-ssh generations -- -f FILE`, in which the word can be the map's attribute. A script
// that means a deploy must not get a list and the exit code 0.
var errGenerationsAttribute = usageError{errors.New(`with a file for Nix, "generations" can be the command or the map's attribute
  to list generations:  deploy-ssh generations nodes -- …
  for that attribute:   write the command in front of it`)}

func newGenerations(p Process) *cobra.Command {
	f := &mapFlags{Options: pipeline.Options{SettingsOnly: true}}
	cmd := &cobra.Command{
		Use:   "generations [FLAKE] [flags] [-- NIX ARGS]",
		Short: "List the generations on each host; change nothing",
		Long: `Lists the generations of each host's system, the newest last: number, date, version,
kernel, revision and who deployed it. It marks the one that runs and the one that the
next boot starts. rollback --to takes these numbers. It evaluates no system.

The exit code is 0 if every host has answered, and else 1.`,
		Example: `  deploy-ssh generations --on web
  deploy-ssh generations --json`,
		Args: func(cmd *cobra.Command, args []string) error {
			if a := argumentsOf(cmd, args); noFlake(a.nix) && !a.named {
				return errGenerationsAttribute
			}
			return refAndNixArgs(cmd, args)
		},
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
