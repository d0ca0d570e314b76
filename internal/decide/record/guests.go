package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has what a host remembers about the containers and guests that a deploy has lost.

// LostGuestsAreUnjudged reports whether a good deploy has still to look at those of an earlier one. An activation or reboot does that itself.
func (r System) LostGuestsAreUnjudged() bool {
	p := r.plan
	isJudged := happened[Activated](r.Record) || happened[Booted](r.Record)
	return len(p.Assessment.LostGuests) > 0 && p.Goal.ChangesHosts() && r.End().Verdict.Good() && !isJudged
}

// GuestsListed is that look. Now is nil if the host has not answered.
type GuestsListed struct{ Now *guests.Inventory }

func (e GuestsListed) assess(r *Record) (f finding) {
	why := verdict.StillLost(e.Now.StillDown(r.plan.Assessment.LostGuests))
	switch {
	case why == "" || !r.plan.AnswersForLostGuests():
		return Note(why).assess(r)
	case f.accepts(r, verdict.Degraded.Because(why)):
		return f
	}
	return ends(verdict.Degraded, why).because(cause.StoppedGuests)
}

// GuestsRecord returns the record that the host should have after this deploy, which may be nil, and whether it has another one.
func (r System) GuestsRecord() (record *guests.Record, isDue bool) {
	p, v := r.plan, r.End().Verdict
	hasActed := v.Good() || (r.seenAfter() && v != verdict.Superseded)
	if !p.Goal.ChangesHosts() || !hasActed {
		return nil, false
	}
	now := r.Last()
	earlier, own := r.lostGuests()
	isAccepted := (p.AcceptDegraded || p.Rollback != nil) && (v.Good() || r.has(activated))
	switch {
	case isAccepted:
	case len(own) > 0:
		record = &guests.Record{System: now.BaseOf(now.Running), Default: now.NextBoot(), Lost: slices.Concat(earlier, own)}
	case len(earlier) > 0:
		record = new(*p.Host.Guests.Record)
		record.Lost = earlier
	}
	return record, record.Line() != p.Host.Guests.Record.Line()
}

// lostGuests follows the readings of the deploy, and returns those that are down at its end: the losses of earlier deploys, and its own.
// A loss ends when the host leaves the system in which it happened.
func (r System) lostGuests() (earlier, own []guests.Guest) {
	now := r.Last()
	if verdict.RemembersGuests(now, r.plan.Host.Guests.Record) {
		earlier = r.plan.Assessment.LostGuests
	}
	var running string
	for _, e := range r.entries {
		var reading guests.Reading
		if e.seen != nil {
			reading, running = e.seen.Guests, e.seen.Running
		}
		lost, _ := reading.Stopped()
		switch event := e.event.(type) {
		case GuestsListed:
			reading.Now = event.Now
		case Rebooted:
			reading.Now = event.Guests.Now
			lost, _ = event.Guests.Stopped()
		}
		earlier = reading.Now.StillDown(earlier)
		own = reading.Now.StillDown(own)
		if running == now.Running && r.plan.Rollback == nil {
			own = append(own, lost...)
		}
	}
	return earlier, own
}
