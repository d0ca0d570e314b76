package advice

import "github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"

// This file has the advice for a test login that fails after the steps.

func init() {
	byCause[cause.StepsLockOut] = row{next: "Revert what the steps have changed, on the host's console if need be. A reboot doesn't restore files."}
	byCause[cause.StepsUndone] = row{"",
		"Fix the step that blocks SSH, then run again. If it changes the address, port or keys on purpose, add --confirm-timeout 0.",
		[]command{again}}
	meanings[cause.StepsUndone] = "{runs}, but its steps failed the test login. {boots}"
}
