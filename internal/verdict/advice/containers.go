package advice

import (
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// ContainerLogs returns the command that shows the logs of a container's failed units, if there is one.
func ContainerLogs(c Case, container host.Container) []report.Command {
	units := plainUnits(container.Failed)
	args := []string{"journalctl", "-M", container.Name, "-n", "50"}
	for _, unit := range units[:min(len(units), mostUnits)] {
		args = append(args, "-u", unit)
	}
	command := onHost("look", args...)(c)
	if len(units) == 0 || !unitName.MatchString(container.Name) || command.Line == "" {
		return nil
	}
	return []report.Command{command}
}
