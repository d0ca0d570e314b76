package job

import (
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the rules for a rollback that knows the report of a deploy: rollback --run, and the hosts that a plain one spares.

// PastDeploy is what the report of a run says about one node.
type PastDeploy struct {
	// Parts are the system and the profiles that the run was about, by name.
	Parts map[string]verdict.Reported
	// Specialisation is the one that the host ran before, "" for the base; nil if the run has not seen that.
	Specialisation *string
	// Secrets are those that a successful deploy has changed or removed. The host has not kept the old ones.
	Secrets []string
	// Revision is the run's; nil if it can't be compared with the host's deploy record.
	Revision *host.Revision
}

// UndoesRun reports whether the job is that of rollback --run.
func (j *Job) UndoesRun() bool { return j.Rollback != nil && j.Rollback.Undo != nil }

// MaySpare reports whether the job is a rollback that leaves the host alone if that confirms the last deploy's report.
func (j *Job) MaySpare() bool {
	return j.Rollback != nil && j.Rollback.Missed[j.Node.Name].Parts != nil
}

// missedByLastDeploy returns what runs, if the host has nothing of the last deploy. stamp is its deploy record, or nil.
func (p *Plan) missedByLastDeploy(r rollbackChoice, stamp *host.Stamp) (verdict.Destination, bool) {
	past := p.Rollback.Missed[p.Node.Name]
	run, selected := past.Parts[r.part()]
	failed, hasFailed := p.Rollback.FailedLate[p.Node.Name]
	runsFailed := hasFailed && failed == r.history.Present().Running
	if !selected || runsFailed || verdict.UnderWay(p.Host) {
		return verdict.Destination{}, false
	}
	running, untouched := r.history.UntouchedSince(run)
	if stamp == nil || stamp.Revision == nil || past.Revision == nil {
		return running, untouched
	}
	theirs, ours := stamp.Revision, past.Revision
	// Uncommitted changes have no name, so only the system can show that they differ.
	hasRevision := theirs.Commit == ours.Commit && theirs.Dirty == ours.Dirty && (!ours.Dirty || running.System == run.System)
	return running, untouched && !hasRevision
}

// leftLastDeploy returns what runs, if somebody has already undone the last deploy on this host.
func (p *Plan) leftLastDeploy(r rollbackChoice) (verdict.Destination, bool) {
	run, reached := p.Rollback.Reached[p.Node.Name].Parts[r.part()]
	if !reached || verdict.UnderWay(p.Host) {
		return verdict.Destination{}, false
	}
	return r.history.HasLeft(run)
}

// MayHaveLastDeploy reports whether the last deploy is still to be undone on this host, or the host hasn't shown otherwise.
func (p *Plan) MayHaveLastDeploy() bool {
	return slices.ContainsFunc(p.rollbacks(), func(r rollbackChoice) bool {
		run, reached := p.Rollback.Reached[p.Node.Name].Parts[r.part()]
		return reached && (p.At.IsZero() || r.to.Rule == verdict.Joins || r.history.AwaitsRollback(run))
	})
}

// staysOut reports whether a rollback leaves the system or profile as it is, which doesn't hold back the node's others.
func (r rollbackChoice) staysOut() bool {
	return r.to.Rule == verdict.Untouched || (r.profile != "" && r.obstacle == verdict.NothingEarlier)
}

// spareIfUntouched replaces the plan of a rollback that has nothing to undo with one that does nothing: no step, no reboot
// and no boot entry.
func (p *Plan) spareIfUntouched() {
	if p.Rollback == nil || (p.End != nil && p.End.Verdict != verdict.Unchanged) {
		return
	}
	if slices.ContainsFunc(p.rollbacks(), func(r rollbackChoice) bool { return r.to.Rule != verdict.Untouched }) {
		return
	}
	spared := Begin(p.Job)
	spared.Known, spared.Destination, spared.Targets = p.Known, p.Destination, p.Targets
	spared.Variant = verdict.Variant{Name: p.Host.Specialisation, System: p.Host.Running}
	spared.NoSteps, spared.AsWanted, spared.End = true, "has nothing to undo", ends(verdict.Unchanged, "")
	spared.Detail = spared.AsWanted
	switch _, hasLeft := p.leftLastDeploy(p.rollback()); {
	case p.UndoesRun():
		spared.note("that run has left no system or profile on this host")
	case hasLeft:
		spared.End.Cause.Kind = cause.Spared
		spared.note("this host has already left the last deploy's system, so it stays while that deploy has other hosts to undo")
	case p.Rollback.MissedAll:
		spared.End = refuses("the last deploy changed no host, so it is unclear what to roll back", cause.MissedAll)
	default:
		spared.End.Cause.Kind = cause.Spared
		spared.note("the last deploy didn't change this host, so it is only rolled back if you name it")
	}
	*p = *spared
}

// specialisationBeforeRun is the one that rollback --run returns to; nil to keep what the host runs.
func (p *Plan) specialisationBeforeRun() *string {
	past := p.Rollback.Undo[p.Node.Name]
	if p.Destination.Rule != verdict.BeforeRun || past.Parts[nodemap.SystemProfile].From.Running != p.ToBoot() {
		return nil
	}
	return past.Specialisation
}

// undoNotes say what rollback --run doesn't have to restore, and what it can't.
func (p *Plan) undoNotes() (notes []string) {
	past := p.Rollback.Undo[p.Node.Name]
	if p.AsWanted != "" && !p.SecretsDue && p.rollsBackSystem() {
		notes = append(notes, "the host already has the system that it had before that run")
	}
	for _, r := range p.rollbacks() {
		if r.obstacle == verdict.NothingEarlier {
			notes = append(notes, r.describeObstacle()+", so it stays")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(past.Parts)) {
		if !slices.Contains(p.Node.Parts(), name) {
			notes = append(notes, "that run also deployed the profile "+name+", which stays because the map no longer has it")
		}
	}
	// The others belong to the system, as with sops-nix, and return with it.
	others := p.Undeclared(past.Secrets)
	ours := slices.DeleteFunc(slices.Clone(past.Secrets), func(name string) bool { return slices.Contains(others, name) })
	if len(ours) > 0 {
		notes = append(notes, "these secrets keep the values that the run uploaded: "+report.Some(ours)+"; to change them, use deploy-ssh secrets")
	}
	return notes
}

func (r rollbackChoice) describeObstacle() string {
	earlier := "what " + r.owner + " had before that run (" + report.SystemName(r.earlier.System) + ") "
	switch r.obstacle {
	case verdict.DeployedSince:
		return r.owner + " has been deployed or rolled back since that run, and now has " + report.SystemName(r.history.Present().Running)
	case verdict.EarlierGone:
		return earlier + "is not among its generations"
	case verdict.EarlierBad:
		return earlier + r.history.Fates[r.earlier.System].Predicate()
	case verdict.NothingEarlier:
		return r.owner + " had no generation before that run"
	}
	return "that run was cut off, and nothing shows what " + r.owner + " had before it"
}

// alternative is the generation to offer after an obstacle: that of a plain rollback, unless it is older than the run's start.
func (r rollbackChoice) alternative() []int {
	next, start := r.history.Rollback, r.earlier.Generation
	if start == 0 || next.Generation < start || r.history.Fates[next.System] != "" {
		return nil
	}
	return []int{next.Generation}
}

// UndoSelector selects what the advice after rollback --run is about: the part with an obstacle, or else all that it took.
// It is empty where the node's name does that.
func (p *Plan) UndoSelector() string {
	switch r := p.rollback(); {
	case p.End == nil || p.End.Cause.Kind != cause.NotUndone:
		return p.Node.PartialSelector()
	case r.profile != "":
		return nodemap.SelectorOf(p.Node.Name, r.profile).Text
	}
	return ""
}
