package advice

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Start returns the command that starts stopped services on a node's host, if there is one.
func Start(c Case, services []string) []report.Command { return systemctl(c, "start", services) }

// Restart returns the command that restarts stale services, if there is one.
func Restart(c Case, services []string) []report.Command { return systemctl(c, "restart", services) }

// resetAndStart starts failed units, and those that have stopped with them. systemd refuses to start one that has reached its
// start limit, until its failure is reset.
func resetAndStart(c Case, failed, followers []string) report.Command {
	names := func(units []string) string { return shell.Line(lists.Map(plainUnits(units), shortUnit)...) }
	container, failed := firstPlace(failed)
	systemctl := "systemctl "
	if user, isUser := strings.CutPrefix(container, "~"); isUser {
		systemctl, followers = "systemctl --user -M "+shell.Line(user+"@")+" ", nil
	} else if container != "" {
		systemctl, followers = "systemctl -M "+shell.Line(container)+" ", nil
	}
	script := systemctl + "reset-failed " + names(failed) + "; " + systemctl + "start " + names(slices.Concat(failed, followers))
	return onlyIf(len(failed) > 0, onHost("start", "sh", "-c", script)(c))
}

// plainUnits leaves out the names that must not go into a command.
func plainUnits(names []string) []string { return lists.Filter(names, unitName.MatchString) }

// shortUnit leaves out the suffix that systemd would add itself.
func shortUnit(unit string) string {
	if short := strings.TrimSuffix(unit, ".service"); !strings.Contains(short, ".") {
		return short
	}
	return unit
}

func systemctl(c Case, verb string, services []string) []report.Command {
	services = plainUnits(services)
	command := onHost(verb, append([]string{"systemctl", verb}, services...)...)(c)
	if len(services) == 0 || command.Line == "" {
		return nil
	}
	return []report.Command{command}
}
