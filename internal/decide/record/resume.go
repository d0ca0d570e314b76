package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// This file continues the watch of an earlier run from the host's record, and says what the host records of this one.

// Watched says that the rollout will rely on the watch after this deploy.
type Watched struct{}

func (Watched) update(k *job.Known)    { k.Watched = true }
func (Watched) assess(*Record) finding { return finding{} }

// unresolved returns the first part whose earlier watch has failed or not finished.
func (r Outcome) unresolved() (job.WatchedPart, bool) {
	for _, part := range r.plan.WatchedParts() {
		if part.IsUnresolved() {
			return part, true
		}
	}
	return job.WatchedPart{}, false
}

// resume takes over an earlier watch, whose failed units this deploy would otherwise excuse as old ones.
func (a *Aftermath) resume(reported func(node string) *report.LateFailure) {
	if part, ok := a.record.Outcome().unresolved(); ok {
		a.Earlier = part.Earlier.Watch
	} else if reported != nil {
		a.Earlier = a.reportedFailure(reported)
	}
	if a.Earlier != nil {
		a.baseline = a.baseline.WithoutLateFailures(*a.Earlier)
	}
}

// reportedFailure asks the reports about a host that keeps its system, and has no record of the run that brought it.
func (a *Aftermath) reportedFailure(reported func(node string) *report.LateFailure) *host.WatchRecord {
	p, running := a.record.plan, a.record.Last().Running
	keptSystem := p.Policy.BringsSystem && p.MakesRun() && p.Host.Running == running
	mayBeBroken := len(p.Host.FailedUnits)+len(p.Host.Restarting)+len(p.Node.After) > 0
	hasRecord := slices.ContainsFunc(p.WatchedParts(), func(part job.WatchedPart) bool { return part.Earlier != nil }) ||
		slices.ContainsFunc(p.Host.Changes, func(c host.Change) bool { return c.Run != nil })
	if !keptSystem || !mayBeBroken || hasRecord {
		return nil
	}
	late := reported(p.Node.Name)
	if late == nil || len(late.Units)+len(late.Checks) == 0 || (late.To != nil && late.To.Running != running) {
		return nil
	}
	return &host.WatchRecord{State: host.WatchFailed, Units: late.Units, Checks: late.Checks}
}

// resumesCheck reports whether the earlier watch has left a health check to repeat.
func (a *Aftermath) resumesCheck(step nodemap.Step) bool {
	if a.Earlier == nil || !a.record.plan.HasSteps() {
		return false
	}
	return a.Earlier.State != host.WatchFailed || slices.Contains(a.Earlier.Checks, step.Name)
}

// ResumesRevision reports whether the earlier watch belongs to a run of the same revision as this one.
func (a *Aftermath) ResumesRevision() bool {
	part, ok := a.record.Outcome().unresolved()
	ours := a.record.plan.RunRecord
	return ok && ours != nil && part.Earlier.Run != nil && part.Earlier.Run.SameRevision(*ours)
}

// IsMarked reports whether later deploys take the watch for unfinished or failed.
func (a *Aftermath) IsMarked() bool {
	p := a.record.plan
	return a.Earlier != nil || (p.Watched && slices.ContainsFunc(p.WatchedParts(), func(part job.WatchedPart) bool { return part.IsDue }))
}

// WatchEnd is a line for the history of a profile, or of the system if Profile is nil.
type WatchEnd struct {
	Profile *nodemap.Profile
	Change  host.Change
}

// Ends returns the lines that say how the watch after the deploy with this id has ended. There are none after a failure that
// shows nothing about the system's units or checks.
func (a *Aftermath) Ends(id string) (ends []WatchEnd) {
	failure, failed := last[FailedLate](a.record)
	if failed && len(failure.units)+len(failure.checks) == 0 {
		return nil
	}
	all := a.record.plan.WatchedParts()
	parts := slices.DeleteFunc(slices.Clone(all), func(part job.WatchedPart) bool { return !part.IsDue && !part.IsUnresolved() })
	if len(parts) == 0 { // only secrets have changed
		parts = all[:min(1, len(all))]
	}
	for _, part := range parts {
		watch := &host.WatchRecord{State: host.WatchPassed, NewSystem: part.IsNew, Units: failure.units, Checks: failure.checks}
		if failed {
			watch.State = host.WatchFailed
		}
		c := host.Change{Deploy: id, System: part.System, Purpose: host.ForWatch, Run: a.record.plan.RunRecord, Watch: watch}
		if part.IsUnresolved() {
			c.Deploy = part.Earlier.Deploy
			c.Run = part.Earlier.Run
			watch.NewSystem = part.Earlier.Watch.NewSystem
			// A job that retries all night must not push everything else out of the history.
			if !part.IsDue && c.JSON() == part.Earlier.JSON() {
				continue
			}
		}
		ends = append(ends, WatchEnd{part.Profile, c})
	}
	return ends
}

// failedAgain returns the part that an earlier deploy has brought, if the watch that this run has resumed has seen it fail.
func (r Outcome) failedAgain() (job.WatchedPart, bool) {
	failure, _ := last[FailedLate](r.Record)
	if !failure.resumed || len(failure.units)+len(failure.checks) == 0 {
		return job.WatchedPart{}, false
	}
	part, ok := r.unresolved()
	if !ok { // only a report knows of the earlier failure
		return part, !r.plan.Node.NoSystem
	}
	return part, part.Earlier.Watch.NewSystem
}
