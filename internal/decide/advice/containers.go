package advice

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// firstPlace returns the plain names of the units that are in the same container as the first one, or on the host if that one is.
func firstPlace(names []string) (container string, units []string) {
	for i, name := range names {
		if in, unit := host.SplitUnit(name); (i == 0 || in == container) && (in == "" || unitName.MatchString(strings.TrimPrefix(in, "~"))) {
			container, units = in, append(units, unit)
		}
	}
	return container, plainUnits(units)
}

// containerJournal shows the logs of units inside a container, or of a user's.
func containerJournal(c Case, container string, units []string) report.Command {
	if strings.HasPrefix(container, "~") {
		return onHost("look", "journalctl", "-n", "50", "_SYSTEMD_USER_UNIT="+units[0], "+", "USER_UNIT="+units[0])(c)
	}
	args := []string{"journalctl", "-M", container, "-n", "50"}
	for _, unit := range units[:min(len(units), mostUnits)] {
		args = append(args, "-u", unit)
	}
	return onHost("look", args...)(c)
}

// mostGuests keeps the advice short when an engine has lost all of its containers.
const mostGuests = 3

// guestLogs shows the last output of the first containers and guests. A container that has a unit is removed when it stops,
// so only the journal has its output.
func guestLogs(all []guests.Guest) (commands []command) {
	for _, g := range all[:min(len(all), mostGuests)] {
		switch engine := g.Engine(); {
		case unitName.MatchString(g.Unit):
			commands = append(commands, logs("-u", shortUnit(g.Unit)))
		case engine == "libvirt":
			commands = append(commands, logs("-u", "libvirt-guests", "-u", "libvirtd"))
		case engine != "":
			commands = append(commands, onHost("look", engine, "logs", "--tail", "50", g.Reference()))
		}
	}
	return commands
}
