package verdict

import (
	"regexp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Blame decides whether a deploy answers for the trouble of a unit, in every phase and in the watch. README.md has the reasons.
type Blame struct {
	// LastGood is the system with which the job of a timer is compared; see [LastGood].
	LastGood string
	// Ignore reports whether the node ignores a unit; nil ignores none.
	Ignore func(unit string) bool
}

// excuse is why the trouble of a unit doesn't count.
type excuse int

const (
	noExcuse excuse = iota
	ignoredUnit
	transientUnit
	earlierJob
	unchangedJob
)

// excuses returns the rule for one reading of a host.
func (b Blame) excuses(now host.Host) func(unit string) excuse {
	transient, earlier := setOf(now.Transient), setOf(now.EarlierJobs)
	unchanged := map[string]bool{}
	for _, job := range now.TimerJobs {
		if job.SameIn == b.LastGood {
			unchanged[job.Unit] = true
		}
	}
	return func(unit string) excuse {
		switch {
		case belongsToUser(unit), b.Ignore != nil && b.Ignore(unit):
			return ignoredUnit
		case transient[unit]:
			return transientUnit
		case earlier[unit]:
			return earlierJob
		case unchanged[unit]:
			return unchangedJob
		}
		return noExcuse
	}
}

// Spares returns a function that reports whether a unit's trouble in this reading doesn't count, however new it is.
func (b Blame) Spares(now host.Host) func(unit string) bool {
	excuseOf := b.excuses(now)
	return func(unit string) bool { return excuseOf(unit) != noExcuse }
}

// Failures names the failed units of a reading that count against the deploy. Those of old had failed before.
func (b Blame) Failures(old []string, now host.Host) []string {
	return minus(slices.DeleteFunc(slices.Clone(now.FailedUnits), b.Spares(now)), old)
}

// excused names the failed units of a reading that have this excuse.
func (b Blame) excused(why excuse, now host.Host) []string {
	excuseOf := b.excuses(now)
	return filter(now.FailedUnits, func(unit string) bool { return excuseOf(unit) == why })
}

var userUnits = regexp.MustCompile(`^(user(-runtime-dir)?@.*\.service|session-.*\.scope|user-.*\.slice|run-user-.*\.mount|systemd-coredump@.*\.service)$`)

// belongsToUser reports whether a unit is a user's own: his service manager, his session, what belongs
// to them, or the dump of a program that crashed. Any user of a host can make these fail,
// and none of them is a service of the system.
func belongsToUser(unit string) bool { return userUnits.MatchString(unit) }
