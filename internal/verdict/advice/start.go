package advice

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// Start returns the command that starts stopped services on a node's host, if there is one.
func Start(c Case, services []string) []report.Command {
	services = slices.DeleteFunc(slices.Clone(services), func(name string) bool { return !unitName.MatchString(name) })
	start := onHost("start", append([]string{"systemctl", "start"}, services...)...)(c)
	if len(services) == 0 || start.Line == "" {
		return nil
	}
	return []report.Command{start}
}
