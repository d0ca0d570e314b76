package job

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Admission says whether a job goes ahead on a host, and describes that host for the operator.
type Admission struct {
	// End, if not nil, leaves the host alone: it is refused, or there is nothing to do.
	End    *verdict.Decision
	Detail string
	Notes  message.Notes
}

func (a Admission) isRefused() bool { return a.End != nil && a.End.Verdict != verdict.Unchanged }

// admit ends the job if a rule refuses it, or if the host needs nothing.
func (p *Plan) admit() (a Admission) {
	h := p.Host
	if p.Goal != GoalSecrets {
		a.Notes = pastNotes(h, p.Activates)
	}
	check := p.check()
	a.Notes = append(a.Notes.Add(p.Secrets.SharedNote()), check.Notes...).Add(p.Freeze.Notes(check.Refusal)...)
	switch {
	case check.Refusal != nil:
		a.End = check.Refusal
		return a
	case p.Goal == GoalSecrets && p.Secrets.Due:
		a.Detail = p.Secrets.Describe()
		a.Notes = a.Notes.Add(p.Secrets.UndrainedNote(p.Before))
		return a
	case p.Goal == GoalSecrets:
		a.Detail = "the secrets are up to date"
		a.End = ends(verdict.Unchanged, "")
		return a
	}

	a.Notes = a.Notes.Add(p.notes()...)
	switch {
	case !p.IsUpToDate:
		a.Detail = p.describeDifference()
	case p.Secrets.Due:
		a.Detail = p.describeUpToDate() + ", but " + p.Secrets.Describe()
	case p.Stale.IsDue:
		a.Detail = p.describeUpToDate() + ", but has stale services"
	case len(p.Before)+len(p.After) > 0 || p.maintainsBoot():
		a.Detail = p.describeUpToDate()
	default:
		a.Detail = p.describeUpToDate()
		a.End = ends(verdict.Unchanged, "")
	}
	return a
}

// pastNotes say what has happened on the host since the last deploy.
func pastNotes(h host.Host, activates bool) (notes message.Notes) {
	notes = notes.Add(h.InstallerNote())
	if note := wentBack(h); note != nil {
		notes = append(notes, note)
	}
	if !activates { // only an activation confirms
		notes = notes.Add(verdict.PendingReturn(h))
	}
	return notes
}

// notes are those of a deploy or rollback that nothing refuses. Some may be empty.
func (p *Plan) notes() []string {
	h := p.Host
	all := slices.Concat(p.rollbackNotes(), p.rejectedNotes())
	all = append(all, p.Secrets.MissingNote(), p.Secrets.UndrainedNote(p.Before))
	all = append(all, verdict.Renaming(h, p.System.HostName), p.variantNote(), p.Trial.Note(), p.Entry.Note(), p.Cleanup.Note())

	activationNamesThem := !p.IsUpToDate && p.Needs(verdict.ActActivate)
	if len(h.FailedUnits) > 0 && !activationNamesThem {
		what := "failed units: "
		if p.Secrets.Due || !p.IsUpToDate || p.WatchToRevive() != nil || len(p.Assessment.Stranded) > 0 { // secrets, steps and a new start may repair them
			what = "failed before this deploy: "
		}
		all = append(all, what+strings.Join(h.FailedUnits, ", "))
	}
	replacesDefault := p.SystemDue && p.Goal.Boots() && p.Policy.BringsSystem
	if h.Wrapped && replacesDefault {
		all = append(all, "deploy-rs can't roll back to a system that deploy-ssh has deployed; if you return to deploy-rs, first deploy the same system with it")
	}
	if !p.IsUpToDate {
		return all
	}
	all = append(all, h.Restarts())
	if p.Assessment.RebootHelps {
		all = append(all, p.Reboot.Advice(h.NeedsReboot))
	}
	return all
}

func (p *Plan) describeUpToDate() string {
	switch {
	case p.Node.NoSystem:
		return "the profiles are up to date"
	case p.Goal == GoalTest:
		return "already runs this system"
	case p.Goal == GoalBoot:
		return fmt.Sprintf("generation %d already boots", p.Host.Generation)
	case p.Variant.Name != "":
		return fmt.Sprintf("already boots generation %d and runs its specialisation %q", p.Host.Generation, p.Variant.Name)
	}
	return fmt.Sprintf("generation %d already runs and boots", p.Host.Generation)
}

// wentBack reports that the host returned to its old system because nobody confirmed a new one.
// The deployer of that run may have been gone by then. After a later activation it is no news.
func wentBack(h host.Host) message.Text {
	back := h.LastRollback()
	if back == nil {
		return h.RescueNote()
	}
	note := "before this run, the host rolled back by itself because deploy-ssh couldn't log in after a switch (run " + back.ID + ")"
	return message.Of(note, h.RescueOf(back.ID).Story("; ").After("; "))
}

func (p *Plan) describeDifference() string {
	h := p.Host
	switch {
	case !p.SystemDue && len(p.Targets) > 0:
		return p.describeProfiles()
	case len(p.Differences) == 0 && p.Reboot.IsDue():
		return "already runs this system, but waits for a reboot"
	case len(p.Differences) == 0:
		return "already runs and boots this system"
	case p.Differences[0].Kind == verdict.RunsNone:
		return p.Differences[0].String()
	case p.Differences[0].Kind != verdict.RunsAnother:
		return "already runs this system, but " + p.Differences[0].String()
	case h.Specialisation != "" && h.Base == h.Profile:
		return fmt.Sprintf("runs the specialisation %q of generation %d", h.Specialisation, h.Generation)
	case h.Running != h.Profile: // an activation that failed leaves a host running a system of no generation
		return fmt.Sprintf("runs %s, which is not generation %d", h.Running, h.Generation)
	}
	return fmt.Sprintf("runs %s, generation %d", h.Running, h.Generation)
}
