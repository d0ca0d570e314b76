package advice

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// MakeBootEntry returns the command that makes the running system the default, so that a reboot doesn't downgrade its services.
// reboots is the node's setting, which that command must not follow.
func MakeBootEntry(c Case, reboots nodemap.Reboot) []report.Command {
	if command := c.other("keep at boot", "apply", statusFlags, onlyBootEntry(reboots)...); command.Line != "" {
		return []report.Command{command}
	}
	return nil
}

func onlyBootEntry(reboots nodemap.Reboot) []string {
	if reboots != nodemap.RebootNever {
		return []string{"--goal", "boot", "--reboot=never"}
	}
	return []string{"--goal", "boot"}
}

// WithBootEntry adds [MakeBootEntry] to the advice of status. Beside a rollback it gets only a sentence, because people run
// the commands one after the other, and it would then make the failed system the default again.
func (a Advice) WithBootEntry(c Case, reboots nodemap.Reboot) Advice {
	if slices.ContainsFunc(a.Commands, func(command report.Command) bool { return command.Purpose == "go back" }) {
		flags := strings.Join(onlyBootEntry(reboots), " ")
		a.Next = sentences(a.Next, "If you don't roll back, deploy with "+flags+", so that a reboot doesn't start the older version.")
		return a
	}
	a.Commands = slices.Concat(a.Commands, MakeBootEntry(c, reboots))
	return a
}

// afterFailedDowngrade is the next step once an older version has failed on data that a newer one had opened.
func afterFailedDowngrade(downgrades []string) string {
	return "Units have failed since the host " + upgrade.Downgrading("d", downgrades) + ". The newer version has opened their data, " +
		"so an older system is unlikely to help. Deploy a fix for the newer version, or restore a backup."
}
