package verdict

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
)

// RemembersGuests reports whether a record of lost containers and guests still counts. Another system ends it, unless
// only a reboot or an automatic rollback has started that one.
func RemembersGuests(h host.Host, record guests.Record) bool {
	base := h.BaseOf(h.Running)
	isReturn := base == record.Previous || (h.LinkOrder.SinceBoot && base == record.Default)
	return base != "" && (base == record.System || isReturn)
}

// assessGuests finds the containers and guests that earlier deploys have lost, and that are still down.
func (a *Assessment) assessGuests(h host.Host) {
	var records []guests.Record
	if stored := h.Guests.Record; stored != nil {
		record := *stored
		record.Lost = h.Guests.Now.StillDown(stored.Lost)
		records = append(records, record)
	}
	for _, note := range h.Guests.Notes {
		records = append(records, guests.Record{System: h.BaseOf(note.System), Previous: h.BaseOf(note.Previous), Lost: note.Lost(h.Guests.Now)})
	}
	for _, record := range records {
		if len(record.Lost) > 0 && RemembersGuests(h, record) {
			a.GuestRecords = append(a.GuestRecords, record)
			a.LostGuests = guests.Distinct(a.LostGuests, record.Lost)
		}
	}
	a.LoopingGuests = slices.DeleteFunc(h.Guests.Now.Looping(), func(g guests.Guest) bool { return g.IsIn(a.LostGuests) })
}

// StillLost describes those; it is empty if there are none.
func StillLost(down []guests.Guest) string {
	return named("containers or guests still down since an earlier deploy: ", guestNames(down))
}

func guestNames(all []guests.Guest) []string { return nonEmpty(guests.List(all)) }

// stoppedGuests describes the containers and guests that a restart of their engine has just stopped.
func (b Blame) stoppedGuests(now host.Host) (reasons, notes []string) {
	lost, spared := now.Guests.Stopped()
	if b.OnlyNotesGuests {
		lost, spared = nil, slices.Concat(lost, spared)
	}
	down, crashing := now.Guests.Now.SplitCrashing(lost)
	reasons = nonEmpty(
		named("containers or guests stopped in a restart, and did not come back: ", guestNames(down)),
		named("containers started again, but did not stay up: ", guestNames(crashing)),
	)
	return reasons, nonEmpty(named("containers or guests that stopped or were removed when their engine restarted: ", guestNames(spared)))
}

// rebootedGuests describes those that ran before a reboot, and don't run now.
func (b Blame) rebootedGuests(reboot guests.Reboot) (reasons, notes []string) {
	lost, others := reboot.Stopped()
	if b.OnlyNotesGuests {
		lost, others = nil, slices.Concat(lost, others)
	}
	down, crashing := reboot.Now.SplitCrashing(lost)
	reasons = nonEmpty(
		named("containers with a restart policy did not come back: ", guestNames(down)),
		named("containers started, but did not stay up: ", guestNames(crashing)),
	)
	return reasons, nonEmpty(named("containers or guests that ran before the reboot, and have not started again: ", guestNames(others)))
}

// guests describes those of a switch or a reboot, and those of an earlier deploy.
func (b Blame) guests(now host.Host, reboot guests.Reboot) (reasons, notes []string) {
	reasons, notes = b.stoppedGuests(now)
	if reboot.Before != nil {
		reasons, notes = b.rebootedGuests(reboot)
	}
	own, _ := now.Guests.Stopped()
	down := slices.DeleteFunc(now.Guests.Now.StillDown(b.LostGuests), func(g guests.Guest) bool { return g.IsIn(own) })
	earlier := nonEmpty(StillLost(down))
	if b.AnswersForLostGuests {
		return append(reasons, earlier...), notes
	}
	return reasons, append(notes, earlier...)
}
