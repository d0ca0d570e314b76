package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// rebootVar adds --reboot. The value stays empty without the flag.
func rebootVar(flags *pflag.FlagSet, value *nodemap.Reboot, usage string) {
	flags.VarPF(value, "reboot", "", usage).NoOptDefVal = string(nodemap.RebootAlways)
}

// trialBootVar adds --trial-boot. The value stays empty without the flag.
func trialBootVar(flags *pflag.FlagSet, value *nodemap.TrialMode, usage string) {
	flags.VarPF(value, "trial-boot", "", usage).NoOptDefVal = string(nodemap.TrialAuto)
}

// checkReboot refuses flags that contradict --reboot.
func (f *mapFlags) checkReboot() error {
	always := f.reboot == nodemap.RebootAlways
	switch {
	case always && f.Goal != job.GoalBoot && f.Goal != job.GoalSwitch:
		return usageError{fmt.Errorf("--reboot can't be used with --goal %s: only boot and switch change what a host boots", f.Goal)}
	case f.reboot == nodemap.RebootNeeded && f.Goal != job.GoalSwitch:
		return usageError{fmt.Errorf("--reboot=needed can't be used with --goal %s: hosts that need no reboot are switched, so remove the goal", f.Goal)}
	case always && !f.given("goal") && f.given("confirm-timeout") && f.confirm > 0:
		return usageError{errors.New("--confirm-timeout can't be used with --reboot: it limits an activation, and this run has none; use --trial-boot and --reboot-timeout, or add --goal switch to activate the system first")}
	}
	return nil
}
