package job

import (
	"fmt"
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/secrets"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the rules for rollback --run.

// PastDeploy is what the report of a run says about one node.
type PastDeploy struct {
	// Parts are the system and the profiles that the run was about, by name.
	Parts map[string]verdict.Reported
	// Specialisation is the one that the host ran before, "" for the base; nil if the run has not seen that.
	Specialisation *string
	// Secrets are those that a successful deploy has changed or removed. The host has not kept the old ones.
	Secrets []string
}

// reported is what rollback --run knows about the system or a profile. Without a report, that is only the name of the run.
func (j *Job) reported(part string) verdict.Reported {
	past, ok := j.Rollback.Undo[j.Node.Name].Parts[part]
	if given := j.Rollback.Evidence.Given; !ok && given != nil {
		past.ID = given.ID
	}
	return past
}

// UndoesRun reports whether the job is that of rollback --run.
func (j *Job) UndoesRun() bool { return j.Rollback != nil && j.Rollback.Undo != nil }

// staysOut reports whether a rollback leaves the system or profile as it is, which doesn't hold back the node's others.
func (r rollbackChoice) staysOut() bool {
	return r.to.Rule == verdict.Untouched || (r.profile != "" && r.obstacle == verdict.NothingEarlier)
}

// LacksRun reports whether rollback --run was refused for a reason that lies with none of the hosts in its report.
func (r *Rollback) LacksRun() bool {
	return r != nil && r.Decision != nil && r.Decision.Refusal != 0 && r.Undo[r.Decision.Newest.Node].Parts == nil
}

// unclearRun words the refusal of rollback --run, if the operator may mean another run.
func (p *Plan) unclearRun() *verdict.Decision {
	if !p.UndoesRun() || p.Rollback.Decision == nil || p.Rollback.Decision.Refusal == 0 {
		return nil
	}
	decision, name := p.Rollback.Decision, p.Rollback.Evidence.Given.ID
	end := refuses("neither this machine's reports nor the hosts that answered have the run "+name, decision.Refusal)
	if decision.Refusal == cause.NewerRun {
		end.Reason = message.Of("this machine's last run, " + name + ", is not the last deploy")
	} else if name == "" {
		end.Reason = message.Of("this machine has no report of a deploy of this map that changed a host")
	}
	switch newest := decision.Newest; {
	case newest.ID == "":
	case newest.Selected == "": // it has another name on each host
		end.Reason = message.Of(end.Reason, fmt.Sprintf("; an earlier release deployed last, on %s; to undo that, leave out --run", report.When(newest.Time)))
	default:
		end.Cause.Subject = newest.ID
		end.Reason = message.Of(end.Reason, fmt.Sprintf("; the newest run is %s of %s, as %s shows", newest.ID, report.When(newest.Time), newest.Node))
	}
	return end
}

// specialisationBeforeRun is the one that rollback --run returns to; nil to keep what the host runs.
func (p *Plan) specialisationBeforeRun() *string {
	if p.Destination.Rule != verdict.BeforeRun {
		return nil
	}
	reported := p.reported(nodemap.SystemProfile)
	first := verdict.SystemHistory(p.Host).FirstOf(reported.ID)
	switch {
	case first != nil && first.Run != nil && first.Before.Running == p.ToBoot():
		return &first.Specialisation
	case reported.From.Running == p.ToBoot():
		return p.Rollback.Undo[p.Node.Name].Specialisation
	}
	return nil
}

// undoNotes say what rollback --run doesn't have to restore, and what it can't.
func (p *Plan) undoNotes() (notes []string) {
	past := p.Rollback.Undo[p.Node.Name]
	if p.AsWanted != "" && !p.Secrets.Due && p.rollsBackSystem() {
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
	others := secrets.Undeclared(p.Node, past.Secrets)
	ours := slices.DeleteFunc(slices.Clone(past.Secrets), func(name string) bool {
		return slices.Contains(others, name) || slices.Contains(p.Secrets.Lost, name)
	})
	if len(ours) > 0 && !p.Secrets.Restores {
		notes = append(notes, "the host no longer has the old values of these secrets, so this rollback can't bring them back: "+report.Some(ours)+"; to change them, use deploy-ssh secrets")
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
