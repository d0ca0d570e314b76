package record

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/effects"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file words the side effects of a deploy, for its plan and its result. None of them changes a verdict.

// Effects are those that the two systems show.
type Effects struct {
	// NewlyWanted are the units that a service has begun to want.
	NewlyWanted []string
	// Generated are the settings of generators, and those of the kernel, that a switch doesn't apply.
	Generated []string
	// Accounts are the changes of users and groups that not even a reboot applies.
	Accounts []effects.Unapplied
	// PasswordFiles become such changes if the switch gives them another hash.
	PasswordFiles []effects.Unapplied
	// RemovedUsers lose their passwords. Only a rollback has any, because other deploys remove a user on purpose.
	RemovedUsers []string
	// Cycle is a new ordering cycle that is no danger, from a unit back to itself.
	Cycle []string
}

// Notes describes them for a plan, without the units that only the host can tell about.
func (e Effects) Notes() []string {
	notes := []string{
		prefixed("a switch doesn't apply these changes, so they wait for a reboot: ", strings.Join(e.Generated, ", ")),
		prefixed("the rollback removes these users, and NixOS forgets their passwords: ", strings.Join(e.RemovedUsers, ", ")),
		prefixed("a boot of this system skips a unit to break an ordering cycle: ", strings.Join(e.Cycle, " after ")),
	}
	notes = append(notes, lists.Map(e.Accounts, effects.Unapplied.Note)...)
	return slices.DeleteFunc(notes, func(note string) bool { return note == "" })
}

// AccountsToRecheck returns the unapplied changes of accounts and the [Effects.PasswordFiles], if the host's answer may be another one now.
func (r System) AccountsToRecheck() (changes, sameFiles []effects.Unapplied) {
	found := lastOrZero[Inspection](r.Record).Effects
	namesFile := len(found.PasswordFiles) > 0 || slices.ContainsFunc(found.Accounts, func(c effects.Unapplied) bool { return c.File != "" })
	if r.Steps().acted() || (namesFile && r.HasStarted()) {
		return found.Accounts, found.PasswordFiles
	}
	return nil, nil
}

// StillUnapplied is the answer about the [System.AccountsToRecheck].
type StillUnapplied []effects.Unapplied

func (StillUnapplied) assess(*Record) finding { return finding{} }

// nameEffects adds to a result those effects that have come about.
func (r System) nameEffects(result *report.Result, c advice.Case) {
	if happened[Down](r.Record) {
		jobs := lastOrZero[AboutToReboot](r.Record).Jobs
		result.Notes = result.Notes.Add(prefixed("the reboot ended these running jobs of timers: ", strings.Join(jobs, ", ")))
	}
	found, now := lastOrZero[Inspection](r.Record).Effects, r.Last()
	if now.Running != r.plan.ToRun() && now.Profile != r.plan.ToBoot() {
		return
	}
	if now.Running != r.plan.ToRun() || now.BootID != r.plan.Host.BootID {
		found.Generated, found.NewlyWanted = nil, nil
	}
	if still, isRechecked := last[StillUnapplied](r.Record); isRechecked {
		found.Accounts = still
	}
	result.Notes = result.Notes.Add(found.Notes()...)
	if units := r.neverStarted(found.NewlyWanted); len(units) > 0 {
		result.Notes = result.Notes.Add("not started, because only a service that was already running wants it: " + strings.Join(units, ", "))
		if result.Verdict.Good() {
			result.Commands = append(result.Commands, advice.Start(c, units)...)
		}
	}
}

// neverStarted names those of some units that the activation has left down, and that no restart or step has started since.
func (r System) neverStarted(wanted []string) []string {
	var down host.Units
	for _, entry := range r.entries {
		switch e := entry.event.(type) {
		case Activated:
			down = verdict.WantedByRunningServices(e.Run.Host.Units)
		case Restarted:
			for _, restarted := range e.Restarted {
				down = down.Where(func(u host.Unit) bool { return !slices.Contains(u.WantedBy, restarted.Name) })
			}
		case Looked:
			if later := e.Host.Units.ByName(); len(later) > 0 {
				down = down.Where(func(u host.Unit) bool { return later[u.Name].Active == "inactive" })
			}
		}
	}
	return down.Names(func(u host.Unit) bool { return slices.Contains(wanted, u.Name) })
}
