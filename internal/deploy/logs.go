package deploy

import (
	_ "embed"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed logs.sh
var sinceDeployScript string

// Journal is the command that prints a host's journal, as root if the node can become that. options are those of journalctl.
// sinceDeploy leaves out the lines from before the running system was deployed.
func Journal(options []string, sinceDeploy bool) Command {
	program := []string{"journalctl"}
	if sinceDeploy {
		program = []string{"sh", "-c", shell.WithoutComments(sinceDeployScript), "journalctl"}
	}
	return Command{Args: slices.Concat(program, []string{"--no-pager", "--no-hostname"}, options), Root: true, OrLogin: true}
}
