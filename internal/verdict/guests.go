package verdict

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
)

// RemembersGuests reports whether a host's record of lost containers and guests still counts. Another system ends it, unless
// only a reboot has started that one.
func RemembersGuests(h host.Host, record *guests.Record) bool {
	if record == nil {
		return false
	}
	base := h.BaseOf(h.Running)
	return base == record.System || (h.LinkOrder.SinceBoot && base == record.Default)
}

// lostGuests returns the containers and guests that an earlier deploy has lost, and that are still down.
func lostGuests(h host.Host) []guests.Guest {
	if !RemembersGuests(h, h.Guests.Record) {
		return nil
	}
	return h.Guests.Now.StillDown(h.Guests.Record.Lost)
}

// StillLost describes those; it is empty if there are none.
func StillLost(down []guests.Guest) string {
	return named("containers or guests still down since an earlier deploy: ", guestNames(down))
}

func guestNames(all []guests.Guest) []string { return nonEmpty(guests.List(all)) }

// stoppedGuests describes the containers and guests that a restart of their engine has just stopped.
func (b Blame) stoppedGuests(now host.Host) (reasons, notes []string) {
	lost, spared := now.Guests.Stopped()
	if b.IsRollback {
		lost, spared = nil, slices.Concat(lost, spared)
	}
	reasons = nonEmpty(named("containers or guests stopped in a restart, and did not come back: ", guestNames(lost)))
	return reasons, nonEmpty(named("containers or guests that stopped or were removed when their engine restarted: ", guestNames(spared)))
}

// rebootedGuests describes those that ran before a reboot, and don't run now.
func (b Blame) rebootedGuests(reboot guests.Reboot) (reasons, notes []string) {
	lost, others := reboot.Stopped()
	if b.IsRollback {
		lost, others = nil, slices.Concat(lost, others)
	}
	reasons = nonEmpty(named("containers with a restart policy did not come back: ", guestNames(lost)))
	return reasons, nonEmpty(named("containers or guests that ran before the reboot, and have not started again: ", guestNames(others)))
}

// guests describes those of a switch or a reboot, and those of an earlier deploy.
func (b Blame) guests(now host.Host, reboot guests.Reboot) (reasons, notes []string) {
	reasons, notes = b.stoppedGuests(now)
	if reboot.Before != nil {
		reasons, notes = b.rebootedGuests(reboot)
	}
	earlier := nonEmpty(StillLost(now.Guests.Now.StillDown(b.LostGuests)))
	if b.AnswersForLostGuests {
		return append(reasons, earlier...), notes
	}
	return reasons, append(notes, earlier...)
}
