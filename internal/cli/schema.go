package cli

import (
	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/nix"
)

func newSchema(p Process) *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema of the node map",
		Long: `Prints the JSON Schema (2020-12) of the node map, of DEPLOY_SSH_NODES and of the other
environment variables, for use in editors and front-ends.`,
		Example: `  deploy-ssh schema`,
		Args:    noArgs,
		RunE: func(*cobra.Command, []string) error {
			_, err := p.Stdout.Write(nix.Schema)
			return err
		},
	}
}
