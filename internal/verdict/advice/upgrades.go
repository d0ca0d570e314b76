package advice

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// MakeBootEntry returns the command that makes the running system the default, so that a reboot doesn't downgrade its services.
// reboots is the node's setting, which that command must not follow.
func MakeBootEntry(c Case, reboots nodemap.Reboot) []report.Command {
	more := []string{"--goal", "boot"}
	if reboots != nodemap.RebootNever {
		more = append(more, "--reboot=never")
	}
	if command := c.other("keep at boot", "apply", statusFlags, more...); command.Line != "" {
		return []report.Command{command}
	}
	return nil
}

// afterFailedDowngrade is the next step once an older version has failed on data that a newer one had opened.
func afterFailedDowngrade(downgrades []string) string {
	return "Units have failed after a downgrade (" + strings.Join(downgrades, ", ") + "). The newer version has opened their data, " +
		"so an older system is unlikely to help. Deploy a fix for the newer version, or restore a backup."
}
