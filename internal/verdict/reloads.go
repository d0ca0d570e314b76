package verdict

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// RefusedReloads names the services whose nginx has kept its old workers after a reload.
func RefusedReloads(h host.Host) []string {
	return lists.Union(lists.Map(h.RefusedReloads, func(logged host.LoggedLine) string { return logged.Unit }))
}

// whyRefused has a line for each of these services.
func whyRefused(h host.Host, services []string) (lines message.Text) {
	for _, logged := range h.RefusedReloads {
		switch {
		case !slices.Contains(services, logged.Unit):
		case logged.Line == "":
			lines = message.Of(lines, "\n"+logged.Unit+" has started no new workers; see its error_log for the reason")
		default:
			lines = message.Of(lines, "\n", message.Quoting(logged.Unit+" logged", logged.Line))
		}
	}
	return lines
}
