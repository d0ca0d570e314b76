package verdict

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Repaired is a note about the units that had failed ahead of the steps, and don't after them.
func Repaired(failed []string, after host.Host, late []string) []string {
	return nonEmpty(named("no longer failing after the steps: ", lists.Without(failed, slices.Concat(late, StillFailed(failed, after)))))
}

// DuringSteps judges a host that runs the wanted system after its last step. It returns nil if the host is no worse.
// An earlier reading has seen the units of late fail, which may run again by now.
func DuringSteps(before Baseline, after host.Host, late []string, blame Blame) *Decision {
	failed := lists.Union(after.FailedUnits, late)
	d := Decision{Verdict: Degraded, Units: blame.among(failed, before, after)}
	var reasons []string
	if after.BootID != before.BootID {
		reasons, d.Cause.Kind = append(reasons, "the host rebooted during the steps and may have lost their work"), cause.LostWork
	}
	if len(d.Units) > 0 {
		reasons, d.Cause.Kind = append(reasons, named("failed during the steps: ", d.Units)), cause.HarmfulSteps
	}
	switch d.Reason = message.Of(strings.Join(reasons, "; ")); {
	case after.UnitsUnread != "":
		return &Decision{Verdict: Unknown, Reason: message.Join("; ", d.Reason, message.Of(message.Quoting("the units could not be listed after the steps", after.UnitsUnread)))}
	case len(reasons) > 0:
		return &d
	}
	return nil
}
