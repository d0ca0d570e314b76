// Package upgrades decides which systems a job compares to find the services with data that get another version, and what follows
// from that for backups, warnings and automatic rollbacks. It is pure. Package compare/upgrade compares two systems.
//
// A rollback restores programs, but not data. So each system that the host may return to is compared with every one that will have
// run since. A new way to return goes in [movesOf]. backups.go has the steps with onUpgrade, downgrades.go what a return would
// downgrade, and sentences.go the sentences.
package upgrades

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Direction says how the new system relates to the running one.
type Direction int

const (
	// FromMap is a deploy, whose system may be older or newer.
	FromMap Direction = iota
	// ToEarlier and ToLater are rollbacks, by the order of the generations.
	ToEarlier
	ToLater
)

// Input is what the rules need to know about the job and the host.
type Input struct {
	// Work is what the job has to do. HasSystem is false if the node has only profiles, and MovesSystem says that the goal
	// changes what the host runs or boots.
	Work                   steps.Work
	HasSystem, MovesSystem bool
	Direction              Direction
	// Running is the host's system before the job, and Next the one after it.
	Running, Next string
	// LastGood is the host's last good system, and StartingPoint the one from before its unproven activations.
	LastGood, StartingPoint string
	// FailedInWatch says that the running system or a profile, which the job replaces, has failed in a watch.
	FailedInWatch bool
	// Unproven has the activations since the last good one; nil if there are none.
	Unproven *host.Activation

	// MayBeUndone says that a failure may send the host back: to OldSystem, or by a reboot to OldDefault. Each may be empty.
	MayBeUndone           bool
	OldSystem, OldDefault string
	// KeepsUpgrades says that the node or a step has autoRollback = "unless-upgraded".
	KeepsUpgrades bool

	// Before are the node's steps. TakesBackups is false for a job in which none with onUpgrade is ever due, and
	// HasBackups says that this job takes steps, and has one with onUpgrade.
	Before                   []nodemap.Step
	TakesBackups, HasBackups bool
	// OnlyMakesBootEntry says that the host gets a new default, and doesn't start it.
	OnlyMakesBootEntry bool

	// Comparison is the last one that was made, if any.
	Comparison Comparison
}

// Plan is what a job knows about upgrades, and has yet to find out.
type Plan struct {
	// Moves are the pairs of systems to compare, and NeedsComparison says that the last comparison was not that of these.
	Moves           []Move
	NeedsComparison bool
	// Matter says that the comparison decides about an automatic rollback or a backup, so that the job must wait for it.
	Matter bool
	// FollowsFailure says that the job may be a return from a system that has failed.
	FollowsFailure bool

	in Input
}

// Decide makes the plan.
func Decide(in Input) Plan {
	moves := movesOf(in)
	return Plan{
		Moves:           moves,
		NeedsComparison: !slices.Equal(in.Comparison.Moves, moves),
		Matter:          len(moves) > 0 && in.MayBeUndone && (in.KeepsUpgrades || in.HasBackups),
		FollowsFailure:  in.LastGood != in.Running || in.FailedInWatch,
		in:              in,
	}
}

// Move is a change from one system to another.
type Move struct {
	From, To string
	// OnlyBoots is set if From is the boot default but doesn't run, so that only the next boot is in question.
	OnlyBoots bool
	// Erases is set for our reboot, of which only the loss of each tmpfs is in question. From is then the booted system.
	Erases bool
}

// movesOf pairs each system that the host may return to with those that will have run since.
func movesOf(in Input) (all []Move) {
	if !in.HasSystem || !in.MovesSystem || in.Work == steps.Nothing {
		return nil
	}
	add := func(from, to string) { all = lists.Distinct(all, MovesTo(to, from)) }
	add(in.Running, in.Next)
	if !in.MayBeUndone {
		return all
	}
	add(in.OldSystem, in.Next)
	if in.Unproven != nil {
		for _, since := range slices.Concat(in.Unproven.Systems, []string{in.Running, in.Next}) {
			add(in.Unproven.Before, since)
		}
	}
	add(in.OldDefault, in.Next)
	return all
}

// SystemsOf returns the systems of some moves.
func SystemsOf(moves []Move) (all []string) {
	for _, move := range moves {
		all = append(all, move.To, move.From)
	}
	return all
}

// SystemsToCompare are those that [Plan.Compare] needs.
func (p Plan) SystemsToCompare() []string {
	all := append(SystemsOf(p.Moves), p.in.Next)
	if len(p.Moves) > 0 && p.in.MayBeUndone && p.in.LastGood != "" {
		all = append(all, p.in.LastGood)
	}
	return all
}

// OnlyDowngrades reports whether the deploy takes a host from its last good system to lower versions of its services. A rollback
// then starts the programs that wrote the data.
func (p Plan) OnlyDowngrades() bool {
	changes := p.in.Comparison.Upgrades
	runsGoodSystem := !p.FollowsFailure && p.in.Unproven == nil
	allAreLower := !slices.ContainsFunc(changes, func(u upgrade.Upgrade) bool { return !u.IsLower() })
	return runsGoodSystem && len(changes) > 0 && allAreLower
}

// RollbackChanges sorts the services that get another version in a rollback. Where the versions have no order, the order of the
// generations decides.
func (p Plan) RollbackChanges() (downgrades, upgrades []upgrade.Upgrade) {
	for _, u := range p.in.Comparison.Brought {
		switch {
		case u.Before == "":
		case u.IsLower(), u.MayDowngrade() && p.in.Direction != ToLater:
			downgrades = append(downgrades, u)
		default:
			upgrades = append(upgrades, u)
		}
	}
	return downgrades, upgrades
}
