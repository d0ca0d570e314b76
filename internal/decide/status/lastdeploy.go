package status

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/tocommit"
)

// This file connects a failed unit with the last deploy that has changed it, which may have ended well.

// suspiciousFor is how long after a deploy the failure of a unit that it changed is a reason to offer the rollback.
const suspiciousFor = 24 * time.Hour

// Suspicion names failing units, and the systems in which to look for their last change.
type Suspicion struct {
	Units []string
	// Systems begin with the running one, and each is followed by the one that it has replaced.
	Systems []string
	// Kept are those that have a generation. The host may have deleted the others.
	Kept []string
}

// Edits is the answer to a [Suspicion].
type Edits struct {
	// LastIn has for each unit the index of the newest system that has changed or added it. It lacks units that none of them did.
	LastIn map[string]int
	// Failure says why some systems could not be compared.
	Failure string
	// offer is set if the assessment's rollback is the one to before such a change.
	offer *advice.BeforeEdit
}

// Suspicion is what to compare, after [Readings.WithTrouble]. It has no units if none fails, or if the host doesn't run the system of a deploy.
func (r Readings) Suspicion() Suspicion {
	h, a := r.Plan.Host, r.Plan.Assessment
	trail := trailOf(h, a.History)
	if r.isDeploying() || len(trail) == 0 {
		return Suspicion{}
	}
	s := Suspicion{Units: slices.Concat(a.Failed, lists.Intersect(a.Crashing, r.Trouble.Looping)), Systems: []string{trail[0].to}}
	for _, t := range trail {
		s.Systems = append(s.Systems, t.from)
	}
	for _, g := range h.Generations {
		if !g.Details.Gone {
			s.Kept = append(s.Kept, g.System)
		}
	}
	return s
}

// Search goes back through the systems until it has found the last change of each unit. It asks read for twice as many of them each
// time, because the last deploy is the likeliest cause, and each reading costs round trips.
func (s Suspicion) Search(read func(systems ...string) error, differs func(before, after, unit string) bool) Edits {
	found := Edits{LastIn: map[string]int{}}
	open := lists.Distinct(s.Units)
	for first := 0; first < len(s.Systems)-1 && len(open) > 0; {
		last := s.endOfBatch(first)
		if err := read(s.Systems[first : last+1]...); err != nil {
			if first == 0 || slices.Contains(s.Kept, s.Systems[last]) {
				found.Failure = err.Error()
			}
			break
		}
		for ; first < last; first++ {
			edited := lists.Filter(open, func(unit string) bool { return differs(s.Systems[first+1], s.Systems[first], unit) })
			for _, unit := range edited {
				found.LastIn[unit] = first
			}
			open = lists.Without(open, edited)
		}
	}
	return found
}

// endOfBatch is the index of the oldest system to read after this one. A system that may be gone is read alone.
func (s Suspicion) endOfBatch(first int) int {
	isKept := func(i int) bool { return i < len(s.Systems) && slices.Contains(s.Kept, s.Systems[i]) }
	last := first + 1
	for last <= 2*first && isKept(last) && isKept(last+1) {
		last++
	}
	return last
}

// WithEdits adds the comparison. If a unit has failed soon after the deploy that changed it, the assessment gets the rollback to before that.
func (r Readings) WithEdits(edits Edits) Readings {
	p := *r.Plan
	h, a := p.Host, &p.Assessment
	trail := trailOf(h, a.History)
	oldest := -1
	for _, unit := range slices.Sorted(maps.Keys(edits.LastIn)) {
		index := edits.LastIn[unit]
		// After a day, the deploys that have followed may matter more than the failure.
		isTooLate := index > 0 && p.At.Sub(trail[index].time) > suspiciousFor
		if isTooLate || !r.isSuspect(unit, trail[index]) {
			continue
		}
		if slices.Contains(a.Crashing, unit) {
			if index > 0 { // nothing shows that it didn't crash before that deploy too
				continue
			}
			a.Blamed = lists.Distinct(a.Blamed, []string{unit}) // it makes the host broken, as a failed unit does
			a.StillFails = true
		}
		oldest = max(oldest, index)
	}
	if oldest >= 0 && keepsEveryFault(*a, trail, edits) {
		a.Rollback = verdict.Rollback{}
	}
	if oldest >= 0 && mayAddRollback(*a) {
		a.Rollback = verdict.RollbackTo(h, goodBefore(trail, oldest, a.History))
		if a.Rollback.System != "" {
			edits.offer = &advice.BeforeEdit{LaterDeploys: oldest, Commit: r.commitOf(a.Rollback.System)}
		}
	}
	r.Edits, r.Plan = edits, &p
	return r
}

// keepsEveryFault reports whether the rollback of the last deploy would lead to a system with the very units that it is blamed
// for. That happens if a unit breaks some time after its change, while a later deploy is under way.
func keepsEveryFault(a verdict.Assessment, trail []transition, edits Edits) bool {
	targetLacksEdit := func(unit string) bool {
		index, isKnown := edits.LastIn[unit]
		return !isKnown || !slices.ContainsFunc(trail[:index+1], func(t transition) bool { return t.to == a.Rollback.System })
	}
	restoresSecrets := a.Rollback.System == trail[0].to
	return len(a.Blamed) > 0 && !restoresSecrets && !slices.ContainsFunc(a.Blamed, targetLacksEdit)
}

// isSuspect reports whether a unit's failure is a reason to undo the deploy that has changed it. After a rollback, somebody has
// already chosen a system. A timer's job often fails for a reason outside the host, and gets another run anyway.
func (r Readings) isSuspect(unit string, t transition) bool {
	at, isKnown := r.Trouble.FailedAt[unit]
	failedSoon := isKnown && !at.Before(t.time) && at.Sub(t.time) <= suspiciousFor
	isTimerJob := r.Plan.Host.Units.ByName()[unit].TimerJob
	return failedSoon && !isTimerJob && !t.isRollback && !t.isFollowedByRollback
}

// commitOf returns a commit for which rollback --to takes the host to this system and changes nothing else; empty if there is none.
// Unlike a generation, it is often the same on all hosts.
func (r Readings) commitOf(system string) string {
	deploy, _ := r.Plan.Assessment.History.DeployOf(system)
	if deploy.Run == nil || len(r.Plan.Profiles()) > 0 || !(&host.Revision{Commit: deploy.Run.Commit}).Valid() {
		return ""
	}
	short := report.ShortRevision(deploy.Run.Commit)
	records := tocommit.OfSystem(r.Node.Name, r.Plan.Host)
	if target := records.At(tocommit.Survey(short, []tocommit.Records{records})); target.Obstacle != 0 || target.System != system {
		return ""
	}
	return short
}

// beforeEdit describes the rollback that [Readings.WithEdits] has added, now that its dangers are known; nil without one.
func (r Readings) beforeEdit() *advice.BeforeEdit {
	if r.Edits.offer == nil {
		return nil
	}
	offer := *r.Edits.offer
	offer.Refusals = lists.Filter(r.Downgrades.Losses, func(d danger.Danger) bool { return !r.Plan.Settings.Accepts(d.Name, d.Subject) })
	return &offer
}

// findLastDeploy names the deploys that have last changed failing units.
func (r Readings) findLastDeploy(s *report.Status) {
	if why := r.Edits.Failure; why != "" {
		s.Notes = append(s.Notes, "could not find out which deploy last changed the failed units: "+why)
	}
	if len(r.Edits.LastIn) == 0 {
		return
	}
	failing := slices.Sorted(maps.Keys(r.Edits.LastIn))
	for index, t := range trailOf(s.Host, r.Plan.Assessment.History) {
		units := lists.Filter(failing, func(unit string) bool { return r.Edits.LastIn[unit] == index })
		if len(units) == 0 || t.isRollback {
			continue
		}
		text := "an earlier deploy last changed "
		if index == 0 && !t.isFollowedByRollback {
			text = "the last deploy changed "
		}
		s.Find(report.Fine, text+strings.Join(units, ", ")+": "+t.describe(s.Host))
	}
}

// describe says what the records know about a deploy.
func (t transition) describe(h host.Host) string {
	var words []string
	switch {
	case t.revision != "":
		words = append(words, "revision "+report.ShortRevision(t.revision)+",")
	case t.to != h.BaseOf(h.Running):
		words = append(words, h.NameOf(t.to)+",")
	}
	if person := t.by.Person(); person != "" {
		words = append(words, "by "+person)
	}
	if !t.time.IsZero() {
		words = append(words, "on "+t.time.UTC().Format("2006-01-02 15:04 MST"))
	}
	return strings.TrimSuffix(strings.Join(words, " "), ",")
}
