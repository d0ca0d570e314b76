package verdict

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Baseline is what a host is compared with after its steps.
type Baseline struct {
	BootID string
	// Failed are the units whose failure is older than the steps.
	Failed []string
}

// StillFailed leaves out the units that have been repaired. If they fail again, that is news.
func StillFailed(old []string, now host.Host) []string {
	if now.UnitsUnread != "" {
		return old
	}
	return intersect(old, now.FailedUnits)
}

// Repaired is a note about the units that had failed ahead of the steps, and don't after them.
func Repaired(failed []string, after host.Host) []string {
	if units := minus(failed, StillFailed(failed, after)); len(units) > 0 {
		return []string{named("no longer failing after the steps: ", units)}
	}
	return nil
}

// DuringSteps judges a host that runs the wanted system after its last step. It returns nil if the host is no worse.
func DuringSteps(before Baseline, after host.Host, ignore func(unit string) bool) *Decision {
	d := Decision{Verdict: Degraded, Units: Late(before.Failed, after, ignore)}
	var reasons []string
	if after.BootID != before.BootID {
		reasons, d.Cause.Kind = append(reasons, "the host rebooted during the steps and may have lost their work"), cause.LostWork
	}
	if len(d.Units) > 0 {
		reasons, d.Cause.Kind = append(reasons, named("failed during the steps: ", d.Units)), cause.HarmfulSteps
	}
	switch d.Reason = strings.Join(reasons, "; "); {
	case after.UnitsUnread != "":
		return &Decision{Verdict: Unknown, Reason: strings.Join(append(reasons, "the units could not be listed after the steps: "+after.UnitsUnread), "; ")}
	case len(reasons) > 0:
		return &d
	}
	return nil
}
