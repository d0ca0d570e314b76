package advice

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// Start returns the command that starts stopped services on a node's host, if there is one.
func Start(c Case, services []string) []report.Command { return systemctl(c, "start", services) }

// Restart returns the command that restarts stale services, if there is one.
func Restart(c Case, services []string) []report.Command { return systemctl(c, "restart", services) }

func systemctl(c Case, verb string, services []string) []report.Command {
	services = slices.DeleteFunc(slices.Clone(services), func(name string) bool { return !unitName.MatchString(name) })
	command := onHost(verb, append([]string{"systemctl", verb}, services...)...)(c)
	if len(services) == 0 || command.Line == "" {
		return nil
	}
	return []report.Command{command}
}
