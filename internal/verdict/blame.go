package verdict

import (
	"regexp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Blame decides whether a deploy answers for the trouble of a unit, in every phase and in the watch. README.md has the reasons.
type Blame struct {
	// LastGood is the system with which the job of a timer is compared; see [Assessment].
	LastGood string
	// Ignore reports whether the node ignores a unit; nil ignores none.
	Ignore func(unit string) bool
	// OnlyNotesGuests makes stopped containers and guests only a note.
	OnlyNotesGuests bool
	// LostGuests are those that an earlier deploy has lost. They are only a note unless AnswersForLostGuests is set.
	LostGuests           []guests.Guest
	AnswersForLostGuests bool
}

// excuse is why the trouble of a unit doesn't count.
type excuse int

const (
	noExcuse excuse = iota
	ignoredUnit
	transientUnit
	earlierJob
	unchangedJob
	networkWait
	unchangedContainer
	excuseCount
)

// excuses returns the rule for one reading of a host.
func (b Blame) excuses(now host.Host) func(unit string) excuse {
	units := now.Units.ByName()
	return func(name string) excuse {
		switch u := units[name]; {
		case belongsToUser(name), b.Ignore != nil && b.Ignore(name):
			return ignoredUnit
		case u.Transient:
			return transientUnit
		case u.EarlierJob:
			return earlierJob
		case slices.Contains(u.SameJobIn, b.LastGood):
			return unchangedJob
		case slices.Contains(u.SameNetworkIn, b.LastGood):
			return networkWait
		case slices.Contains(units[host.ContainerUnit(name)].SameContainerIn, b.LastGood):
			return unchangedContainer
		}
		return noExcuse
	}
}

// Spares returns a function that reports whether a unit's trouble in this reading doesn't count, however new it is.
func (b Blame) Spares(now host.Host) func(unit string) bool {
	excuseOf := b.excuses(now)
	return func(unit string) bool { return excuseOf(unit) != noExcuse }
}

// Failures names the failed units of a reading that count against the deploy.
func (b Blame) Failures(old Baseline, now host.Host) []string {
	return b.among(now.FailedUnits, old, now)
}

// failedSinceActivation names the failures that count against the activation of a host's note.
func failedSinceActivation(h host.Host) []string {
	return Blame{LastGood: h.Unproven.Before}.Failures(BaselineOf(h, Notes{Activation: h.Unproven}), h)
}

// among names those of these units whose failure counts.
func (b Blame) among(failed []string, old Baseline, now host.Host) []string {
	return lists.Without(slices.DeleteFunc(slices.Clone(failed), b.Spares(now)), old.Failed)
}

// Trouble says what doesn't work on a host that has returned to its old system.
func (b Blame) Trouble(old Baseline, now host.Host) []string {
	return unitTrouble(b.Failures(old, now), now.UnitsUnread)
}

func unitTrouble(failed []string, unread string) []string {
	wrong := nonEmpty(named("these units have newly failed: ", failed))
	if unread != "" {
		wrong = append(wrong, "its failed units could not be listed")
	}
	return wrong
}

// excused names the failed units of a reading that have this excuse.
func (b Blame) excused(why excuse, now host.Host) []string {
	excuseOf := b.excuses(now)
	return lists.Filter(now.FailedUnits, func(unit string) bool { return excuseOf(unit) == why })
}

var userUnits = regexp.MustCompile(`(^|/)(user(-runtime-dir)?@.*\.service|session-.*\.scope|user-.*\.slice|run-user-.*\.mount|systemd-coredump@.*\.service)$`)

// belongsToUser reports whether a unit is a user's own: his service manager, his session, what belongs
// to them, or the dump of a program that crashed. Any user of a host can make these fail,
// and none of them is a service of the system.
func belongsToUser(unit string) bool { return userUnits.MatchString(unit) }
