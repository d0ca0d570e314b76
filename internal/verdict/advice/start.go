package advice

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Start returns the command that starts stopped services on a node's host, if there is one.
func Start(c Case, services []string) []report.Command { return systemctl(c, "start", services) }

// Restart returns the command that restarts stale services, if there is one.
func Restart(c Case, services []string) []report.Command { return systemctl(c, "restart", services) }

// resetAndStart starts failed units. systemd refuses to start one that has reached its start limit, until its failure is reset.
// The command then checks their results, not their states: a finished job is inactive, and a service that awaits its restart is not failed.
func resetAndStart(c Case, units []string) report.Command {
	names := shell.Line(plainUnits(units)...)
	if names == "" {
		return report.Command{}
	}
	stillWorks := "sleep 5 && ! systemctl show -p Result " + names + " | grep = | grep -v success"
	return onHost("start", "sh", "-c", "systemctl reset-failed "+names+"; systemctl start "+names+" && "+stillWorks)(c)
}

// plainUnits leaves out the names that must not go into a command.
func plainUnits(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !unitName.MatchString(name) })
}

func systemctl(c Case, verb string, services []string) []report.Command {
	services = plainUnits(services)
	command := onHost(verb, append([]string{"systemctl", verb}, services...)...)(c)
	if len(services) == 0 || command.Line == "" {
		return nil
	}
	return []report.Command{command}
}
