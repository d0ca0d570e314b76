package job_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestWhatAPlanShows(t *testing.T) {
	needsReboot := question("needs a reboot", func(p *job.Plan) string { return fmt.Sprint(described(p).NeedsReboot) })
	unreadable := question("the boot entry is unreadable", func(p *job.Plan) bool { return described(p).BootEntryUnreadable })
	secrets := question("secrets", func(p *job.Plan) int { return len(described(p).Secrets) })
	commands := question("steps with a command", func(p *job.Plan) (names string) {
		for _, step := range slices.Concat(described(p).Steps, described(p).DuringReboot) {
			if step.Command != "" {
				names += step.Name
			}
		}
		return names
	})
	situations{
		"a new kernel":        {newKernel, needsReboot("[kernel]")},
		"an unknown loader":   {unreadable(false), upToDate, func(w *world) { w.Host.Loader = "" }, unreadable(true)},
		"a colleague's lock":  {locked, says("locked for the deploy")},
		"a refusal":           {installLoader, newInit, omits("boot loader")},
		"no reboot is needed": {upToDate, reboot(nodemap.RebootNeeded), omits("may reboot")},
		"steps":               {dump, health, commands("dump"), noSteps, commands("")},
		"steps in a reboot":   {unlockDisk, reboot(nodemap.RebootAlways), commands("unlock"), noSteps, commands("")},
		"a changed secret":    {newPassword, secrets(1), noSecrets, secrets(0)},
		"an unchanged secret": {passwordIs(host.SecretSame), force, secrets(0)},
	}.run(t)
}
