package advice

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func clearBootVariable(c Case) report.Command {
	args := strings.Fields(c.Cause.Subject)
	for i, arg := range args {
		args[i] = strings.Trim(arg, "'")
	}
	return onHost("clear", args...)(c)
}

// suggestKernel adds a kernel that waits for a reboot as one possible cause of failed units.
func (a *Advice) suggestKernel(c Case) {
	const pending = "The host has not booted this system's kernel and modules yet. If a failed unit needs them, as a graphics driver does, "
	if c.OnDeployer {
		a.Next = sentences(a.Next, pending+"deploy with --goal boot, and reboot.")
		return
	}
	a.Next = sentences(a.Next, pending+"deploy with --reboot.")
	a.add(c, rebootInstead)
}
