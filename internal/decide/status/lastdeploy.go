package status

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file connects a failed unit with the deploy that has changed it, which may have ended well.

// suspiciousFor is how long after a deploy the failure of a unit that it changed is a reason to offer the rollback.
const suspiciousFor = 24 * time.Hour

// Edits is the comparison of the units in a [Suspicion].
type Edits struct {
	// Units are those that the last deploy has changed or added.
	Units []string
	// Failure says why the systems could not be compared.
	Failure string
}

// Suspicion names failing units, and the systems before and after the last deploy.
type Suspicion struct {
	Old, New string
	Units    []string
}

// Suspicion is what to compare, after [Readings.WithTrouble]. It has no units if none fails, or if the host doesn't run the system of a deploy.
func (r Readings) Suspicion() Suspicion {
	h, a := r.Plan.Host, r.Plan.Assessment
	o := runningOrigin(h)
	if r.isDeploying() || o.Deployed == nil || o.RolledBack != nil || a.History == nil {
		return Suspicion{}
	}
	base := h.BaseOf(h.Running)
	old := cmp.Or(ranBefore(h, base), a.History.Before(base).System)
	if old == "" {
		return Suspicion{}
	}
	return Suspicion{Old: old, New: base, Units: slices.Concat(a.Failed, lists.Intersect(a.Crashing, r.Trouble.Looping))}
}

// ranBefore returns the system that the last deploy of base has replaced, good or not; empty if the history doesn't show it.
func ranBefore(h host.Host, base string) string {
	for _, c := range slices.Backward(h.Changes) {
		isDeploy := c.System == base && c.Purpose == "" && c.Step != host.ChangeKeeps
		if old := h.BaseOf(c.Before.Running); isDeploy && old != base { // a retry finds the system running
			return old
		}
	}
	return ""
}

// WithEdits adds the comparison. If one of the changed units has failed soon after the deploy, the assessment gets a rollback.
func (r Readings) WithEdits(edits Edits) Readings {
	r.Edits = edits
	p := *r.Plan
	deployed := runningOrigin(p.Host).Deployed
	failedSoon := func(unit string) bool {
		at, isKnown := r.Trouble.FailedAt[unit]
		return isKnown && !at.Before(deployed.Time) && at.Sub(deployed.Time) <= suspiciousFor
	}
	if suspects := lists.Filter(edits.Units, failedSoon); len(suspects) > 0 {
		if loops := lists.Intersect(suspects, p.Assessment.Crashing); len(loops) > 0 { // they make the host broken, as failed units do
			p.Assessment.Blamed = lists.Distinct(p.Assessment.Blamed, loops)
			p.Assessment.StillFails = true
		}
		p.Assessment = withRollback(p.Assessment, p.Host)
		r.Plan = &p
	}
	return r
}

// findLastDeploy names the deploy that has changed failing units.
func (r Readings) findLastDeploy(s *report.Status) {
	if why := r.Edits.Failure; why != "" {
		s.Notes = append(s.Notes, "could not find out whether the last deploy changed the failed units: "+why)
	}
	if len(r.Edits.Units) == 0 {
		return
	}
	deployed := runningOrigin(s.Host).Deployed
	text := "the last deploy changed " + strings.Join(r.Edits.Units, ", ") + ": "
	if revision := deployed.RevisionName(); revision != "" {
		text += "revision " + report.ShortRevision(revision) + ", "
	}
	s.Find(report.Fine, text+"by "+deployed.Person()+" on "+deployed.Time.UTC().Format("2006-01-02 15:04 MST"))
}
