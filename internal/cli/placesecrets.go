package cli

import (
	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

func newPlaceSecrets(p Process) *cobra.Command {
	f := &mapFlags{Options: pipeline.Options{SettingsOnly: true, Goal: job.GoalSecrets, Limits: job.DefaultLimits()}}
	cmd := &cobra.Command{
		Use:   "secrets [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "Place the nodes' secrets without a deploy, or edit them",
		Long: `Brings the secrets of the node map to the
hosts, and restarts the units that use changed ones. It evaluates no system and changes none.
A host forgets its secrets when it reboots, so run this afterwards. apply places them, too.

deploy-ssh reads all secrets before it contacts a host.`,
		Example: `  deploy-ssh secrets
  deploy-ssh secrets --on db1
  deploy-ssh secrets edit secrets/db.age`,
		Args: refAndNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			f.takeArguments(cmd, args)
			return f.deploy(cmd.Context(), p, pipeline.Secrets)
		},
	}
	flags := cmd.Flags()
	f.add(flags, "print the records of the run as JSON lines instead of the table")
	flags.BoolVar(&f.Force, "force", false, "write secrets even if they are up to date")
	verboseVar(flags, &f.verbose, "show each phase and all that hosts print")
	f.addGoBack("return a host to its old secrets if units fail with the new ones")
	f.addLogin()
	f.addReplace()
	limitVar(flags, &f.settle, "settle-time", nodemap.DefaultSettle, 0, "how long a service that was restarted must run before it counts as working, if it doesn't tell systemd when it is ready")
	parallelVar(flags, &f.Rollout.Parallel, "work on")
	return cmd
}
