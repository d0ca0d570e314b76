package rollback

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file has the sentences that explain a target.

// owner begins a sentence about the system or the profile.
func (p Past) owner() string {
	if p.isSystem() {
		return "the host"
	}
	return "the profile " + p.Profile
}

// name is how people know the target.
func (t Target) name() string {
	if t.To.Generation == 0 && t.To.System != t.History.Present().Running {
		return "the previous system"
	}
	return generationName(t.To.Generation)
}

func generationName(number int) string {
	if number == 0 {
		return "the running system"
	}
	return fmt.Sprintf("generation %d", number)
}

// Describe names the generations that the rollback goes to.
func (p Plan) Describe() string {
	var all []string
	if t := p.System; t != nil && !t.isMissing() {
		all = append(all, t.name()+" ("+report.SystemName(t.To.System)+")")
	}
	for _, t := range p.Profiles {
		all = append(all, generationName(t.To.Generation)+" of the profile "+t.Profile)
	}
	return strings.Join(all, ", ")
}

// Effect is what the other subjects have made of the targets.
type Effect struct {
	// KeepsSystem says that the host has the targets already.
	KeepsSystem bool
	// PlacesSecrets says that the job writes secrets, and RestoresSecrets that those are the old values that the host has kept.
	PlacesSecrets, RestoresSecrets bool
	// IrreversibleSecrets are those of [Plan.Rotated] that would keep their new values.
	IrreversibleSecrets []string
	// MakesBootEntry and IsDryRun are from the goal.
	MakesBootEntry, IsDryRun bool
}

// Notes explain a target that is not simply the generation before the present one.
func (p Plan) Notes(e Effect) (notes []string) {
	switch {
	case p.in.Request == nil:
		return nil
	case p.in.Request.UndoesRun():
		notes = p.runNotes(e)
	case p.in.Request.ToCommit():
		notes = p.commitNotes(e)
	case e.RestoresSecrets && e.KeepsSystem:
		notes = []string{"the last deploy changed only secrets, so the rollback keeps the system"}
	default:
		notes = p.Main().notes(e.MakesBootEntry)
	}
	notes = append(notes, p.unreadProfileNotes()...)
	if e.IsDryRun {
		notes = append(notes, "the target is "+p.Describe())
	}
	return notes
}

// notes say by which rule the history has chosen the target.
func (t Target) notes(makesBootEntry bool) []string {
	switch t.To.Rule {
	case verdict.Named:
		if fate := t.History.Fates[t.To.System]; fate != "" {
			return []string{"warning: " + t.name() + " " + fate.Predicate()}
		}
		return nil
	case verdict.BeforeRun, verdict.Untouched:
		return nil
	case verdict.InOtherProfile:
		return []string{"the system that ran before is from another profile, such as comin's, so it has no generation yet"}
	case verdict.Restored:
		return []string{t.owner() + " has already returned from its last deploy to " + t.name() + ", so it stays there; another rollback goes further back"}
	case verdict.Joins:
		return []string{"another rollback to " + t.name() + " ran at the same time, so this one goes no further"}
	case verdict.KeepsRunning:
		note := fmt.Sprintf("generation %d was set to boot but isn't running, so the rollback keeps the running system", t.Generation)
		if makesBootEntry {
			return []string{note + " and makes it the boot default again"}
		}
		return []string{note + "; only the goals switch and boot change the boot default"}
	case verdict.Repairs:
		return []string{"the last deploy failed while the host kept running " + t.name() + ", so the rollback restores that generation"}
	case verdict.Finishes:
		return []string{"an earlier rollback to " + t.name() + " did not finish, so this one has the same target"}
	case verdict.ByNumber:
		return append([]string{t.owner() + " has no record of what ran before, so " + t.name() + " was chosen by its number"}, t.skipNotes()...)
	case verdict.RanEarlier:
		return append([]string{"the generation that ran before has been deleted, so the rollback takes the one before it, " + t.name()}, t.skipNotes()...)
	}
	return t.skipNotes()
}

// skipNotes name the bad generations between the present one and the target.
func (t Target) skipNotes() []string {
	var skipped []string
	for _, g := range slices.Backward(t.Generations) {
		isBetween := g.Number > t.To.Generation && g.Number < t.Generation
		if isBetween && t.isSkipped(g) && len(skipped) < mostCandidates {
			skipped = append(skipped, fmt.Sprintf("generation %d, which %s", g.Number, t.History.Fates[g.System].Predicate()))
		}
	}
	if len(skipped) == 0 {
		return nil
	}
	return []string{"the rollback skips " + strings.Join(skipped, "; ")}
}

// runNotes say what --run doesn't have to restore, and what it can't.
func (p Plan) runNotes(e Effect) (notes []string) {
	if p.System != nil && e.KeepsSystem && !e.PlacesSecrets {
		notes = append(notes, "the host already has the system that it had before that run")
	}
	for _, t := range p.all {
		if t.obstacle == verdict.NothingEarlier {
			notes = append(notes, t.describeObstacle()+", so it stays")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.in.Request.Undo[p.in.Node].Parts)) {
		if !slices.Contains(p.in.Parts, name) {
			notes = append(notes, "that run also deployed the profile "+name+", which stays because the map no longer has it")
		}
	}
	if len(e.IrreversibleSecrets) > 0 && !e.RestoresSecrets {
		notes = append(notes, "the host no longer has the old values of these secrets, so this rollback can't bring them back: "+
			report.Some(e.IrreversibleSecrets)+"; to change them, use deploy-ssh secrets")
	}
	return notes
}

// unreadProfileNotes name the profiles that stay without our knowing whether they have the last change.
func (p Plan) unreadProfileNotes() (notes []string) {
	for _, name := range p.in.UnreadProfiles {
		notes = append(notes, "warning: the profile "+name+" stays as it is, because it could not be read; deploy-ssh status says why")
	}
	return notes
}
