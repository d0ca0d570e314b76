package job

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file decides which hosts a plain rollback leaves alone.

// ReportedRun is what this machine's reports say about a deploy and its retries.
type ReportedRun struct {
	// Attempts are the newest first. There is at least one.
	Attempts []host.RunRecord
	// Changed has the hosts that they have or may have changed, by node.
	Changed map[string]PastDeploy
	// Continues says that they changed no host, but an earlier run has brought their revision to some, and left others to do.
	Continues bool
}

// sparing is why a plain rollback leaves a host alone.
type sparing int

const (
	notSpared sparing = iota
	// missedByRun means that a run has selected the host since its last change, and has changed only others.
	missedByRun
	// leftRun means that the host is back from its last run, and others are not.
	leftRun
	// runChangedNothing means that this machine's last deploy changed no host. The operator may mean the one before.
	runChangedNothing
)

// MaySpare reports whether the job is a rollback that may leave the host alone because the operator has not named it.
func (j *Job) MaySpare() bool {
	back := j.Rollback
	if back == nil || !slices.Contains(back.Unnamed, j.Node.Name) {
		return false
	}
	reportedAsMissed := back.Reported != nil && back.Reported.Changed[j.Node.Name].Parts == nil
	shownByOthers := back.Survey != nil && len(back.Survey.Runs) > 0
	return len(back.Unnamed) > 1 || len(back.Recalled) > 0 || reportedAsMissed || shownByOthers
}

// whySpared decides for the system or one profile. stamp is the deploy record of what runs, or nil.
func (p *Plan) whySpared(r rollbackChoice, stamp *host.Stamp) sparing {
	back := p.Rollback
	if back.Survey == nil || !p.MaySpare() || verdict.UnderWay(p.Host) {
		return notSpared
	}
	if run, own, ok := p.lastRun(r); ok && r.history.HasLeft(own) && back.Survey.mayStillHave(run) {
		return leftRun
	}
	leftAlone := func(run host.RunRecord) bool {
		return r.history.UntouchedSince(run.Time) && run.Selects(p.Node.Name, r.part())
	}
	missed := func(run host.RunRecord) bool { return leftAlone(run) && !r.tookPartIn(run, stamp) }
	if slices.ContainsFunc(back.Survey.Runs, missed) || slices.ContainsFunc(back.Recalled, missed) {
		return missedByRun
	}

	reported := back.Reported
	if reported != nil && len(reported.Changed) == 0 && !reported.Continues {
		missed = leftAlone // a nightly job that fails has the same revision as the healthy hosts
	}
	switch {
	case reported == nil || reported.Changed[p.Node.Name].Parts != nil || !slices.ContainsFunc(reported.Attempts, missed):
		return notSpared
	case slices.ContainsFunc(back.Survey.Runs, func(run host.RunRecord) bool { return run.ID == reported.Attempts[0].ID }):
		return notSpared
	case len(reported.Changed) == 0 && r.history.To(0).Rule != verdict.Restored:
		return runChangedNothing
	case len(reported.Changed) == 0: // its own last deploy has failed
		return notSpared
	}
	return missedByRun
}

// tookPartIn reports whether a run has changed the host, or another run has brought it the same revision.
func (r rollbackChoice) tookPartIn(run host.RunRecord, stamp *host.Stamp) bool {
	if _, changed := r.history.FirstOf(run.ID); changed {
		return true
	}
	if c, _ := r.history.DeployOf(r.history.Present().Running); c.Run != nil {
		return c.Run.SameRevision(run)
	}
	return stamp != nil && run.Commit != "" && stamp.Revision.CleanCommit() == run.Commit
}

// lastRun returns the last run that has changed the host, and how to find it in the host's history.
// The report stands in for a host that has no record of its run.
func (p *Plan) lastRun(r rollbackChoice) (run host.RunRecord, own verdict.Reported, ok bool) {
	if deploys := r.history.Deploys(); len(deploys) > 0 && deploys[len(deploys)-1].Run != nil {
		run = *deploys[len(deploys)-1].Run
		return run, verdict.Reported{ID: run.ID}, true
	}
	if reported := p.Rollback.Reported; reported != nil {
		run = reported.Attempts[len(reported.Attempts)-1]
		own, ok = reported.Changed[p.Node.Name].Parts[r.part()]
	}
	return run, own, ok
}

// DependsOnSurvey reports whether the survey spares this host or refuses its rollback.
func (p *Plan) DependsOnSurvey() bool {
	return p.rollback().spared != notSpared || p.unclearRun() != nil
}

// spareIfUntouched replaces the plan of a rollback that has nothing to undo with one that does nothing: no step, no reboot
// and no boot entry.
func (p *Plan) spareIfUntouched() {
	if p.Rollback == nil || (p.End != nil && p.End.Verdict != verdict.Unchanged) {
		return
	}
	if slices.ContainsFunc(p.rollbacks(), func(r rollbackChoice) bool { return r.to.Rule != verdict.Untouched }) {
		return
	}
	spared := Begin(p.Job)
	spared.Known, spared.Destination, spared.Targets = p.Known, p.Destination, p.Targets
	spared.Variant = verdict.Variant{Name: p.Host.Specialisation, System: p.Host.Running}
	spared.NoSteps, spared.AsWanted, spared.End = true, "has nothing to undo", ends(verdict.Unchanged, "")
	spared.Detail = spared.AsWanted
	switch p.rollback().spared {
	case leftRun:
		spared.End.Cause.Kind = cause.Spared
		spared.note("this host has already left the last deploy's system, so it stays while that deploy has other hosts to undo")
	case runChangedNothing:
		spared.End = refuses("the last deploy changed no host, so it is unclear what to roll back", cause.MissedAll)
	case missedByRun:
		spared.End.Cause.Kind = cause.Spared
		spared.note("the last deploy didn't change this host, so it is only rolled back if you name it")
	default:
		spared.note("that run has left no system or profile on this host")
	}
	*p = *spared
}
