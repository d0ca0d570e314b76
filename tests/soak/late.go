package main

import (
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// diesLate is the fault in which a service fails once its deploy has released the host.
const diesLate = "service dies late"

// canaryRule is the stop rule that the way waves has beside [stopRule].
const canaryRule = "--canary 1"

// repairLate removes the fault. The unit is unknown to the first system.
const repairLate = "[ ! -e /var/soak/late ] || { rm /var/soak/late; systemctl stop mortal || :; systemctl reset-failed mortal || :; }\n"

// favourLate narrows the faults to [diesLate] half of the time, if that is among them. It fits only one way, and would be rare.
func (g *group) favourLate(possible []fault) []fault {
	i := slices.IndexFunc(possible, func(f fault) bool { return f.name == diesLate })
	if i < 0 || g.random.IntN(2) == 0 {
		return possible
	}
	return possible[i : i+1]
}

// takeLateFailures gives each deploy its late failure, and returns what is wrong with the records around it.
func takeLateFailures(deploys []*deploy, records []report.Record) (wrong findings) {
	var failed []string
	succeeded := map[string]bool{}
	for _, r := range records {
		switch {
		case r.Result != nil:
			succeeded[r.Result.Node] = r.Result.Verdict.Good()
		case r.LateFailure != nil:
			node := r.LateFailure.Node
			wrong.unless(succeeded[node], node+" has a late failure that follows no good result")
			succeeded[node], failed = false, append(failed, node)
			for _, d := range deploys {
				if d.target.Name == node {
					d.late = r.LateFailure
				}
			}
		case r.Announce != nil && deploys[0].way.hasStopRule():
			wrong.unless(len(failed) == 0, fmt.Sprintf("%s began after the late failure of %v", r.Announce.Node, failed))
		case r.Summary != nil:
			for _, node := range failed {
				wrong.unless(slices.Contains(r.Summary.Failed, node), "the summary lacks the late failure of "+node)
			}
		}
	}
	return wrong
}

// judgeLate checks that a late failure has a cause, and that none was missed.
func (d *deploy) judgeLate() (broken findings) {
	dies := d.fault.name == diesLate
	switch {
	case d.late == nil:
		// A stopped rollout doesn't wait for the service to die, and a retry may activate nothing.
		broken.unless(!dies || !d.good() || d.otherFailed || d.retry, "the watch has missed a service that died")
	case d.late.Verdict == verdict.Unknown:
		broken.unless(d.fault.blinds && !d.struck.IsZero(), "the watch has lost a host that could be asked")
	default:
		died := dies && slices.Equal(d.late.Units, []string{"mortal.service"})
		broken.unless(died || d.cut(), "the late failure has no cause: "+d.late.Reason.Whole())
		replacedSecret := d.before.Secret != "" && d.before.Secret != d.after.Secret
		broken.unless(!died || !replacedSecret || d.after.Kept != "", "the host has not kept its old secret for a rollback")
	}
	return broken
}
