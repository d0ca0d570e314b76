package tocommit

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// Obstacle is why a host can't return to a commit.
type Obstacle int

const (
	// NotRecorded means that no host has a record of the commit, and Ambiguous that several commits begin with the same digits.
	NotRecorded Obstacle = iota + 1
	Ambiguous
	// Gone means that the system has no generation, and Bad that it has failed or never ran.
	Gone
	Bad
	// BeyondRecords means that the host's records don't reach back to the commit's deploy, or that no host knows its time.
	BeyondRecords
	// OtherTool means that another tool has switched the host, and nothing shows whether that was before the commit's deploy.
	OtherTool
	// Unsettled means that the host didn't run its default then, as after a failed deploy.
	Unsettled
	// Overlap means that the host was changed at about the same time as the commit was deployed, or that clocks disagree.
	Overlap
	// Repeated means that the commit was deployed several times, and that the host had different systems then.
	Repeated
	// OutOfTurn means that the commit was deployed when the host already had a later one, or before it got an earlier one.
	OutOfTurn
	// NothingYet means that the profile had no generation then.
	NothingYet
)

// Target is where a host returns to.
type Target struct {
	// System may also be set with an obstacle, if it is known.
	System     string
	Generation int
	// Obstacle is 0 if the host can return.
	Obstacle Obstacle
	// IsInPlace says that the host already runs the system, and has it as its default.
	IsInPlace bool
	// Specialisation is the one that ran then, "" for the base; nil if no later deploy has recorded that.
	Specialisation *string
	// Undoes are the deploys that the host loses, the newest first.
	Undoes []Deploy
}

// At returns the newest good system that the commit has brought to the host. Without one, it returns what the host had while the
// commit was the newest one deployed.
func (r Records) At(c Commit) Target {
	switch {
	case len(c.Rivals) > 0:
		return Target{Obstacle: Ambiguous}
	case c.Hash == "":
		return Target{Obstacle: NotRecorded}
	}
	system := r.broughtBy(c.Hash)
	if system == "" {
		var obstacle Obstacle
		system, obstacle = r.during(c)
		if obstacle != 0 {
			return Target{Obstacle: obstacle}
		}
	}
	t := r.target(system)
	t.Specialisation = r.specialisationAfter(c, system)
	return t
}

// specialisationAfter is the one that the next deploy has found, if the host still ran that system.
func (r Records) specialisationAfter(c Commit, system string) *string {
	for _, run := range c.Runs {
		next := r.gapAt(run.Time).after
		switch {
		case next == nil:
		case next.commit() == c.Hash: // that deploy has found what ran before the commit
			return nil
		case next.first.Run != nil && next.first.Before.Running == system:
			return &next.first.Specialisation
		}
	}
	return nil
}

// target says whether the host can return to a system.
func (r Records) target(system string) Target {
	t := Target{System: system, Generation: r.generationOf(system), IsInPlace: r.isInPlace(system)}
	switch {
	case r.isBad(system):
		t.Obstacle = Bad
	case t.Generation == 0:
		t.Obstacle = Gone
	case !t.IsInPlace:
		t.Undoes = r.undoneBy(system)
	}
	return t
}

func (r Records) isInPlace(system string) bool {
	return r.Now.Running == system && r.Now.Profile == system
}

// isBad is false for a system that was only rolled back from, so that a rollback that went too far can be corrected.
func (r Records) isBad(system string) bool {
	fate := r.Fates[system]
	return fate != "" && fate != verdict.FateRolledBack && !r.isInPlace(system)
}

// broughtBy returns the newest good system that the host has recorded for a commit; empty if there is none.
func (r Records) broughtBy(commit string) string {
	isInHistory := false
	for _, e := range slices.Backward(r.events()) {
		if e.commit() != commit {
			continue
		}
		isInHistory = true
		if e.isDefault && !r.isBad(e.first.System) {
			return e.first.System
		}
	}
	if isInHistory {
		return ""
	}
	var newest host.Origin
	for _, o := range r.Origins {
		if r.isBad(o.System) || r.generationOf(o.System) == 0 {
			continue
		}
		if slices.ContainsFunc(o.Matches(), func(match host.Revision) bool { return match.CleanCommit() == commit }) {
			return o.System
		}
		isDeployed := o.Deployed != nil && o.Deployed.Revision.CleanCommit() == commit
		if isDeployed && (newest.Deployed == nil || o.Deployed.Time.After(newest.Deployed.Time)) {
			newest = o
		}
	}
	return newest.System
}

// during returns the system that the host had at the time of a commit's runs. If one of them wanted the system that the host had
// before or after it, that is the commit's own. Otherwise the times must decide, and all runs must give the same answer.
func (r Records) during(c Commit) (string, Obstacle) {
	runs := c.Runs
	for _, run := range runs {
		g := r.gapAt(run.Time)
		for _, system := range []string{g.left(), g.found.Profile} {
			if run.Wanted(r.Node, r.Part, system) && !r.isBad(system) {
				return system, 0
			}
		}
	}
	if len(runs) == 0 {
		return "", BeyondRecords
	}
	var systems []string
	for _, run := range runs {
		system, obstacle := r.inServiceAt(run)
		if obstacle != 0 && obstacle != NothingYet {
			return "", obstacle
		}
		if r.isOutOfTurn(c, run, system) {
			return "", OutOfTurn
		}
		systems = append(systems, system)
	}
	switch {
	case len(slices.Compact(systems)) > 1:
		return "", Repeated
	case systems[0] == "":
		return "", NothingYet
	}
	return systems[0], 0
}

// isOutOfTurn reports whether the commit wasn't the newest one for this host when one of its runs began, so that the system which
// the host had then says nothing about it.
func (r Records) isOutOfTurn(c Commit, run host.RunRecord, system string) bool {
	next := r.gapAt(run.Time).after
	catchesUpLater := next != nil && c.Others[next.commit()] == Earlier

	var sources []Order
	for _, e := range r.events() {
		if e.commit() != "" && e.first.System == system {
			sources = append(sources, c.Others[e.commit()])
		}
	}
	isFromLaterCommit := slices.Equal(slices.Compact(sources), []Order{Later})
	return catchesUpLater || isFromLaterCommit
}

// gap is the time between two events in a host's history.
type gap struct {
	// before is nil if the history begins with the gap, and after if it ends with it.
	before, after *event
	// found is the host at the end of the gap.
	found host.Snapshot
	// isOutOfOrder says that a later event is dated before the gap.
	isOutOfOrder bool
}

// left is the default at the beginning of the gap; empty if that isn't known.
func (g gap) left() string {
	if g.before == nil {
		return ""
	}
	return g.before.leaves
}

// gapAt returns the gap that a time falls in. The deploy of a run that began at that time comes before it.
func (r Records) gapAt(t time.Time) gap {
	events, g := r.events(), gap{found: r.Now}
	isLater := func(e event) bool { return e.began().After(t) }
	next := slices.IndexFunc(events, isLater)
	if next < 0 {
		next = len(events)
	} else {
		g.after, g.found = &events[next], events[next].first.Before
	}
	if next > 0 {
		g.before = &events[next-1]
	}
	g.isOutOfOrder = slices.ContainsFunc(events[next:], func(e event) bool { return !isLater(e) })
	return g
}

// inServiceAt returns the system that the host had when a run began, as the times of its records show.
func (r Records) inServiceAt(run host.RunRecord) (string, Obstacle) {
	g := r.gapAt(run.Time)
	switch {
	case g.isOutOfOrder || isTooClose(g.before, run) || isTooClose(g.after, run):
		return "", Overlap
	case g.before == nil && r.MayBeCut:
		return "", BeyondRecords
	case g.found.Running != g.found.Profile:
		return "", Unsettled
	case g.found.Profile == "" && g.left() == "":
		return "", NothingYet
	}
	// Other tools leave only generations, and a rollback of theirs not even that.
	other, isClear := r.madeByOtherTool(g, run.Time)
	switch {
	case other == nil && g.found.Profile == g.left():
		return g.left(), 0
	case other == nil && g.before == nil:
		return "", BeyondRecords
	case other != nil && isClear && other.Number == g.found.Generation && other.System == g.found.Profile:
		return other.System, 0
	}
	return "", OtherTool
}

// isTooClose reports whether only a small difference of two machines' clocks would change the order of an event and a run.
func isTooClose(e *event, run host.RunRecord) bool {
	if e == nil || e.commit() == run.Commit || e.by().Machine == run.By.Machine {
		return false
	}
	return e.began().Sub(run.Time).Abs() < lastchange.ClockTolerance
}

// madeByOtherTool returns the last generation that none of our recorded deploys has made in a gap, up to the time t; nil if there
// is none. It is not clear if the host's clock would only have to be slightly wrong for that to have come after t.
func (r Records) madeByOtherTool(g gap, t time.Time) (last *host.Generation, isClear bool) {
	for _, generation := range slices.Backward(r.Generations) {
		isBeforeGap := g.before != nil && generation.Time.Before(g.before.began())
		isAfter := generation.Time.After(t.Add(lastchange.ClockTolerance))
		if r.isMadeInHistory(generation) || isBeforeGap || isAfter {
			continue
		}
		isInstallation := generation.Number == 1 && !generation.Time.After(t)
		return &generation, isInstallation || generation.Time.Before(t.Add(-lastchange.ClockTolerance))
	}
	return nil, false
}

// isMadeInHistory reports whether a deploy in the history has made the generation. A rollback only returns to one, unless it
// makes a copy, which has a higher number than the one that it found.
func (r Records) isMadeInHistory(g host.Generation) bool {
	return slices.ContainsFunc(r.Changes, func(c host.Change) bool {
		setsIt := c.Step == host.ChangeSetsDefault && c.Generation == g.Number && c.System == g.System
		return setsIt && c.Generation > c.Before.Generation && !g.Time.Before(c.Began().Add(-lastchange.ClockTolerance))
	})
}
