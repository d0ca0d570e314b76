package cli

import (
	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

func newSecrets(p Process) *cobra.Command {
	f := &mapFlags{verb: pipeline.Secrets, job: job.Options{Goal: job.GoalSecrets, Limits: job.DefaultLimits()}}
	cmd := &cobra.Command{
		Use:   "secrets [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "Upload secrets without deploying, or edit them",
		Long: `Uploads the nodes' secrets and restarts the units that use changed ones, without touching
the system. Secrets live in memory on a host, so run this after a host has rebooted.
apply uploads them too.

If a secret is replaced, each of the node's health checks that passed before must pass
afterwards, with the same rollback as in apply. The map's rollout and the check for
colleagues' work apply too, except to missing secrets.

All secrets are read before the first host is contacted.`,
		Example: `  deploy-ssh secrets
  deploy-ssh secrets db1
  deploy-ssh secrets edit secrets/db.age`,
		Args: refAndNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			f.takeArguments(cmd, args)
			return f.deploy(cmd.Context(), p)
		},
	}
	flags := cmd.Flags()
	f.add(flags, "print JSON lines instead of text")
	flags.BoolVar(&f.job.Force, "force", false, "upload secrets even if they are up to date")
	flags.BoolVar(&f.job.NoSteps, "no-steps", false, "skip the nodes' health checks")
	verboseVar(flags, &f.verbose, "show each phase and the hosts' output")
	f.addSettings(forSecrets)
	f.addLogin()
	f.addReplace()
	f.addRollout("upload to")
	cmd.AddCommand(newSecretsEdit(p), newSecretsRekey(p))
	return cmd
}
