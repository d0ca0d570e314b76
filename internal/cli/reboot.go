package cli

import (
	"errors"
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// asksForTimer reports whether --confirm-timeout turns the rollback timer on.
func (f *mapFlags) asksForTimer() bool {
	return f.job.Deploy.Confirm != nil && *f.job.Deploy.Confirm > 0
}

// checkReboot refuses flags that contradict --reboot.
func (f *mapFlags) checkReboot() error {
	always := f.job.Deploy.RebootWhen() == nodemap.RebootAlways
	switch {
	case always && f.job.Goal != job.GoalBoot && f.job.Goal != job.GoalSwitch:
		return usageError{fmt.Errorf("--reboot can't be used with --goal %s: only boot and switch change what a host boots", f.job.Goal)}
	case f.job.Deploy.RebootWhen() == nodemap.RebootNeeded && f.job.Goal != job.GoalSwitch:
		return usageError{fmt.Errorf("--reboot=needed can't be used with --goal %s: hosts that need no reboot are switched, so remove the goal", f.job.Goal)}
	case always && !f.given("goal") && f.asksForTimer():
		return usageError{errors.New("--confirm-timeout can't be used with --reboot: it limits an activation, and this run has none; use --trial-boot and --reboot-timeout, or add --goal switch to activate the system first")}
	}
	return nil
}
