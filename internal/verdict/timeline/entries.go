package timeline

import (
	"cmp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// This file reads the records of one host.

// These are the results that are no verdicts.
const (
	activated  = "activated"
	undone     = "undone"
	deploying  = "deploying"
	unfinished = "unfinished"
	failed     = "failed"
	failedLate = "failed-late"
)

// Entries returns all that a host remembers. It must have been asked for the details of its generations, and for the histories of
// its profiles.
func Entries(node string, h host.Host) (all []Entry) {
	if !h.NoSystem {
		system := part{node: node, changes: h.Changes, outcomes: h.Outcomes, generations: h.Generations, origins: h.Origins, now: verdict.SystemSnapshot(h)}
		if h.Hold != nil {
			system.underWay = h.Hold.Run
		}
		all = slices.Concat(system.recorded(), system.unrecorded(), system.switchedByHand(h))
	}
	hasLock := !h.NoSystem || (h.NixOS && h.UID == 0)
	for _, p := range h.Profiles {
		profile := part{node: node, profile: p.Name, changes: p.Changes, generations: p.Generations, now: verdict.ProfileSnapshot(p)}
		profile.origins = []host.Origin{{System: profile.now.Running, Deployed: p.Deployed, RolledBack: p.RolledBack}}
		switch {
		case p.Run.Busy():
			profile.underWay = p.Run.ID
		case h.Hold != nil:
			profile.underWay = h.Hold.Run
		case !hasLock && p.Run.AwaitsSteps():
			profile.undecided = p.Run.ID
		}
		all = slices.Concat(all, profile.recorded(), profile.unrecorded())
	}
	for _, c := range h.SecretFacts.Rotations {
		e := part{node: node}.entry(lastchange.Deploy{RunRecord: *c.Run, Kind: lastchange.Rotation}, string(verdict.Updated))
		all = append(all, e)
	}
	return all
}

// part has the records of a host's system, or of one of its profiles.
type part struct {
	node, profile     string
	changes, outcomes []host.Change
	generations       []host.Generation
	origins           []host.Origin
	now               host.Snapshot
	// underWay is the deploy that is at work on it, if any.
	underWay string
	// undecided is a deploy whose steps may have failed or may still run. Only a host's lock could tell which.
	undecided string
}

func (p part) entry(d lastchange.Deploy, result string) Entry {
	d.Node, d.Part = p.node, p.profile
	return Entry{deploy: d, Outcome: Outcome{Node: p.node, Profile: p.profile, Result: result}, revision: d.Commit}
}

// recorded returns the deploys and rollbacks in the history.
func (p part) recorded() (all []Entry) {
	firsts := p.firstLines()
	for i, c := range firsts {
		later, after := firsts[i+1:], p.now
		if len(later) > 0 {
			after = later[0].Before
		}
		// A system has one deploy record, and one of a rollback. Each is that of the last such run.
		hasRecord := !slices.ContainsFunc(later, func(next host.Change) bool { return next.System == c.System && isRollback(next) == isRollback(c) })
		d := lastchange.Deploy{RunRecord: *cmp.Or(c.Run, &host.RunRecord{ID: c.Deploy, Time: c.Began()}), System: c.System}
		origin := p.originOf(c.System)
		if isRollback(c) {
			d.Kind, d.RunRecord = lastchange.Rollback, host.RunRecord{Time: cmp.Or(c.Started, c.Began()), By: c.By}
			if hasRecord && origin.RolledBack != nil {
				d.By = origin.RolledBack.Deployer
			}
		}
		e := p.entry(d, p.result(c, after))
		switch {
		case isRollback(c):
			e.revision = origin.Deployed.RevisionName()
		case hasRecord && origin.Deployed != nil:
			e.complete(origin.Deployed)
		}
		all = append(all, e)
	}
	return all
}

// isRollback is also true for a rollback --to that has gone forward, whose line has no purpose.
func isRollback(c host.Change) bool { return c.Purpose == host.ForRollback || !c.Started.IsZero() }

// firstLines returns the line with which each deploy and rollback began.
func (p part) firstLines() (firsts []host.Change) {
	seen := map[string]bool{}
	for _, c := range p.changes {
		begins := c.Step != host.ChangeKeeps && (c.Purpose == "" || c.Purpose == host.ForRollback)
		if begins && !seen[c.Deploy] {
			seen[c.Deploy] = true
			firsts = append(firsts, c)
		}
	}
	return firsts
}

// complete adds what only the deploy record knows.
func (e *Entry) complete(s *host.Stamp) {
	d := &e.deploy
	d.By = cmp.Or(d.By, s.Deployer)
	d.Commit = cmp.Or(d.Commit, s.Revision.CleanCommit())
	d.Time = cmp.Or(d.Time, s.Time)
	d.Switched = s.Time
	e.revision = cmp.Or(e.revision, s.RevisionName())
}

func (p part) originOf(system string) (origin host.Origin) {
	for _, o := range p.origins {
		if o.System == system {
			origin = o
		}
	}
	for _, g := range p.generations {
		if g.System == system {
			origin.Deployed = cmp.Or(origin.Deployed, g.Details.Deployed)
		}
	}
	return origin
}

// result says how the deploy that began with a line has ended. after is the host as the next one found it, or as it is now.
func (p part) result(first host.Change, after host.Snapshot) string {
	var isDefault, wasStarted, hasFailed bool
	var watch host.WatchState
	for _, c := range p.changes {
		if c.Deploy != first.Deploy {
			continue
		}
		isOwnSystem := c.System == first.System && c.Purpose == first.Purpose
		isDefault = isDefault || (isOwnSystem && c.Step == host.ChangeSetsDefault)
		wasStarted = wasStarted || (isOwnSystem && c.Step != host.ChangeSetsDefault)
		hasFailed = hasFailed || c.Purpose == host.ForFailure
		if c.Watch != nil {
			watch = c.Watch.State
		}
	}
	for _, c := range slices.Backward(p.outcomes) {
		if c.Deploy == first.Deploy && c.System == first.System && c.Failed.Verdict != "" {
			return host.PlainName(c.Failed.Verdict)
		}
	}
	runs := after.Running == first.System
	switch {
	case watch == host.WatchFailed:
		return failedLate
	case hasFailed:
		return failed
	case first.Deploy == p.underWay:
		return deploying
	case first.Deploy == p.undecided:
		return unfinished
	case p.profile != "" && (!isDefault || after.Unproven == first.System): // every good activation of a profile has both lines
		return failed
	case after.Unproven == first.System && (runs || isDefault):
		return unfinished
	case isDefault && (wasStarted || runs):
		return string(verdict.Switched)
	case isDefault:
		return string(verdict.Staged)
	case runs:
		return activated
	}
	return undone
}

// unrecorded returns the generations that the history doesn't explain: those of other tools, and our own from before it begins.
func (p part) unrecorded() (all []Entry) {
	told := map[string]bool{}
	for _, c := range p.changes {
		told[c.System] = true
	}
	for _, g := range p.generations {
		isMadeHere := func(c host.Change) bool {
			return c.Step == host.ChangeSetsDefault && c.Generation == g.Number && c.System == g.System
		}
		// A failed activation of a profile leaves no such line, but may leave its generation.
		isRecorded := slices.ContainsFunc(p.changes, isMadeHere) || (p.profile != "" && told[g.System])
		stamp := g.Details.Deployed
		isOlderThanHistory := len(p.changes) == 0 || g.Number <= p.changes[0].Before.Generation
		isOurs := stamp != nil && isOlderThanHistory && !g.Time.Before(stamp.Time.Add(-lastchange.ClockTolerance))
		switch {
		case isRecorded:
		case isOurs:
			e := p.entry(lastchange.Deploy{System: g.System}, string(verdict.Switched))
			e.complete(stamp)
			all = append(all, e)
		case stamp != nil && isOlderThanHistory: // a later deploy has replaced the record that would show who made it
		case g.Number > 1: // the system that a host was set up with is no change
			all = append(all, p.byOtherTool(g))
		}
	}
	return all
}

func (p part) byOtherTool(g host.Generation) Entry {
	result := verdict.Switched
	if g.Number == p.now.Generation && p.now.Staged && p.now.Running != g.System {
		result = verdict.Staged
	}
	e := p.entry(lastchange.Deploy{Time: g.Time, Kind: lastchange.OtherTool, System: g.System}, string(result))
	e.revision = cmp.Or(g.Details.Revision, g.Details.Deployed.RevisionName())
	return e
}

// switchedByHand returns another tool's switch that has made no generation. Only the present one leaves a trace.
func (p part) switchedByHand(h host.Host) []Entry {
	if system, back := verdict.ForeignRollback(h); back != nil {
		isAgain := func(g host.Generation) bool {
			return g.Number == h.Generation && g.System == system && g.Time.Unix() >= h.ProfileSetAt-1
		}
		if slices.ContainsFunc(h.Generations, isAgain) {
			return nil // it has a new generation
		}
		e := p.entry(lastchange.Deploy{Time: back.Time, Kind: lastchange.OtherTool, System: system}, string(verdict.Switched))
		e.revision = p.originOf(system).Deployed.RevisionName()
		return []Entry{e}
	}
	hasGeneration := slices.ContainsFunc(h.Generations, func(g host.Generation) bool { return g.System == p.now.Running })
	if since := p.originOf(h.Running).Foreign; since != nil && !hasGeneration {
		return []Entry{p.entry(lastchange.Deploy{Time: *since, Kind: lastchange.OtherTool, System: h.Running}, activated)}
	}
	return nil
}
