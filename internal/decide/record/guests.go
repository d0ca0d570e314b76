package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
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
	case why == "" || !r.plan.Containers.AnswersForEarlier:
		return Note(why).assess(r)
	case f.accepts(r, verdict.Degraded.Because(why)):
		return f
	}
	return ends(verdict.Degraded, why).because(cause.StoppedGuests)
}

// GuestsRecord returns the record that the host should have after this deploy, which may be nil, and the ids of the notes
// that it replaces. isDue says that the host has something else.
func (r System) GuestsRecord() (record *guests.Record, notes []string, isDue bool) {
	p, v := r.plan, r.End().Verdict
	hasActed := v.Good() || (r.seenAfter() && v != verdict.Superseded)
	if !p.Goal.ChangesHosts() || !hasActed {
		return nil, nil, false
	}
	now := r.Last()
	earlier, own := r.lostGuests()
	isAccepted := (p.AcceptDegraded || !p.Containers.AnswersForOwn) && (v.Good() || r.has(activated))
	switch {
	case isAccepted:
	case len(own) > 0:
		record = &guests.Record{System: now.BaseOf(now.Running), Default: now.NextBoot(), Lost: guests.Distinct(own, earlier)}
	case len(earlier) > 0:
		records := r.lastingRecords()
		sameSystem := slices.IndexFunc(records, func(record guests.Record) bool { return record.System == p.ToBoot() })
		record = &records[max(sameSystem, 0)]
		record.Lost = earlier
	}
	if record != nil && v.Is(verdict.Undone) && (len(own) > 0 || p.Containers.AnswersForEarlier) {
		record.System, record.Previous = p.ToBoot(), now.BaseOf(now.Running)
	}
	notes = r.judgedNotes(isAccepted)
	return record, notes, record.Line() != p.Host.Guests.Record.Line() || len(notes) > 0
}

// lastingRecords returns the losses of earlier deploys that still count on the system that the host runs now.
func (r System) lastingRecords() []guests.Record {
	now := r.Last()
	return slices.DeleteFunc(slices.Clone(r.plan.Assessment.GuestRecords), func(record guests.Record) bool { return !verdict.RemembersGuests(now, record) })
}

// judgedNotes names the host's notes that this deploy has seen. Unless their losses are accepted, they stay if a list was missing.
func (r System) judgedNotes(isAccepted bool) (ids []string) {
	probe := r.plan.Host.Guests
	notes := probe.Notes
	isUnread := len(notes) > 0 && probe.Now == nil
	for _, e := range r.entries {
		if e.seen != nil {
			notes = slices.Concat(notes, e.seen.Guests.Notes)
			isUnread = isUnread || e.seen.Guests.IsUnread
		}
	}
	if isUnread && !isAccepted {
		return nil
	}
	return lists.Union(lists.Map(notes, func(note guests.Note) string { return note.ID }))
}

// DownGuests returns the containers and guests that are lost at the end of this deploy.
func (r System) DownGuests() []guests.Guest {
	earlier, own := r.lostGuests()
	return guests.Distinct(own, earlier)
}

// GuestsAfterRollback is the note about those that an automatic rollback has not brought back; empty if there are none.
func (r System) GuestsAfterRollback() Note {
	if !r.End().Verdict.Is(verdict.Undone) {
		return ""
	}
	return Note(prefixed("containers or guests still down after the rollback: ", guests.List(r.DownGuests())))
}

// lostGuests follows the readings of the deploy, and returns those that are down at its end: the losses of earlier deploys, and its own.
// A loss ends when the host leaves the system in which it happened, unless an automatic rollback takes it away.
func (r System) lostGuests() (earlier, own []guests.Guest) {
	now, isUndone := r.Last(), r.End().Verdict.Is(verdict.Undone)
	for _, record := range r.lastingRecords() {
		earlier = guests.Distinct(earlier, record.Lost)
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
		if (running == now.Running || isUndone) && r.plan.Containers.AnswersForOwn {
			own = guests.Distinct(lost, own)
		}
	}
	return earlier, own
}
