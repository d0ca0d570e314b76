package advice

import (
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// firstPlace returns the plain names of the units that are in the same container as the first one, or on the host if that one is.
func firstPlace(names []string) (container string, units []string) {
	for i, name := range names {
		if in, unit := host.SplitUnit(name); (i == 0 || in == container) && (in == "" || unitName.MatchString(in)) {
			container, units = in, append(units, unit)
		}
	}
	return container, plainUnits(units)
}

// containerJournal shows the logs of units inside a container.
func containerJournal(c Case, container string, units []string) report.Command {
	args := []string{"journalctl", "-M", container, "-n", "50"}
	for _, unit := range units[:min(len(units), mostUnits)] {
		args = append(args, "-u", unit)
	}
	return onHost("look", args...)(c)
}
