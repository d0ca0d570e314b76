package upgrades

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Returns are moves to an earlier system: those that a host has made, and those that a reboot and a rollback would make.
type Returns struct{ Made, ByReboot, ByRollback []Move }

// MovesTo returns a move from each of some systems, leaving out those that are unknown or change nothing.
func MovesTo(to string, from ...string) (all []Move) {
	for _, system := range from {
		if move := (Move{From: system, To: to}); system != "" && to != "" && system != to && !slices.Contains(all, move) {
			all = append(all, move)
		}
	}
	return all
}

// ReturnsOf has the moves that a reboot and the offered rollback would make. runningBase is the base system of a.Runs.
func ReturnsOf(a verdict.Assessment, runningBase string) Returns {
	returns := Returns{ByRollback: MovesTo(a.Rollback.System, a.Runs)}
	if a.Boots != runningBase {
		returns.ByReboot = MovesTo(a.Boots, a.Runs)
	}
	return returns
}

// Downgraded has a line about the services that a return from a failed deploy or a test has downgraded, if there are any.
func Downgraded(a verdict.Assessment) []string {
	if len(a.Downgraded) == 0 {
		return nil
	}
	return []string{"returning to this system has " + upgrade.Downgrading("d", a.Downgraded) + DataStays}
}

// Moves lists them all.
func (r Returns) Moves() []Move { return slices.Concat(r.Made, r.ByReboot, r.ByRollback) }

// Downgrades are the services with data that [Returns] start with an older program, or may.
type Downgrades struct {
	Made, ByReboot, ByRollback []upgrade.Upgrade
	// Losses are the dangers that would refuse the rollback.
	Losses []danger.Danger
	// Failure is why the systems could not be compared; nil if they were.
	Failure error
}

// Downgrades picks them from what the systems show.
func (r Returns) Downgrades(s Services) Downgrades {
	of := func(moves []Move) []upgrade.Upgrade {
		return slices.DeleteFunc(s.upgrades(moves), func(u upgrade.Upgrade) bool { return !u.MayDowngrade() })
	}
	return Downgrades{Made: of(r.Made), ByReboot: of(r.ByReboot), ByRollback: of(r.ByRollback)}
}

// DataStays ends a line about a downgrade.
const DataStays = "; data is not rolled back"

// Lines name the downgrades that were found.
func (d Downgrades) Lines() (all message.Notes) {
	if d.Failure != nil {
		all = append(all, message.Of(message.Quoting("could not check for downgrades of services with data", d.Failure.Error())))
	}
	add := func(what, verbEnding string, downgrades []upgrade.Upgrade, end string) {
		if len(downgrades) > 0 {
			all = append(all, message.Of(message.Message{Kind: message.Downgrade, Text: what + " " + upgrade.Downgrading(verbEnding, downgrades) + end}))
		}
	}
	add("this", "s", d.Made, DataStays)
	if slices.Equal(d.ByReboot, d.ByRollback) {
		add("a reboot or a rollback would", "", d.ByReboot, DataStays)
	} else {
		add("a reboot would", "", d.ByReboot, "")
		add("a rollback would", "", d.ByRollback, DataStays)
	}
	return all
}
