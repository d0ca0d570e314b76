package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/boot"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/secrets"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Known is all that a plan rests on, beside its job.
type Known struct {
	// Host is the newest probe, and At its time.
	Host host.Host
	At   time.Time
	// System is what the wanted system says about itself; empty until it is built, and in a rollback.
	System host.System
	// Steps has the answers to the guards and checks of steps, by the name of the step.
	Steps map[string]steps.Seen
	// Comparison says which services get another version.
	Comparison Comparison
	// Lineage is what the deployer knows about the systems of [Plan.Replaces], by toplevel.
	Lineage map[string]Lineage
	// Watched says that the rollout relies on the watch after this deploy.
	Watched bool
	Tenure
	Overlap
}

// Plan is what a deploy does on a host. It never changes: when more is known, [Decide] makes a new one.
type Plan struct {
	// Job has the toplevel that the host should boot. In a rollback, and for secrets alone, the host has named that.
	Job
	Known
	// Assessment is that of the probe.
	Assessment verdict.Assessment
	// Destination is the target of a rollback of the system.
	Destination verdict.Destination
	// Variant is what the host should run: that system, or a specialisation of it.
	Variant     verdict.Variant
	Differences []verdict.Difference
	// Reboot says whether the host reboots into the system, and why.
	Reboot boot.Reboot
	Trial  Trial
	// Activates says that the running host switches to the system.
	Activates bool
	// AsWanted says in which way the host's system and profiles are as wanted already. It is empty if they aren't, if that can't be
	// proved, or if a switch under way may change it.
	AsWanted string
	// SystemDue says that the NixOS system is not as wanted, and Targets are the other profiles.
	SystemDue bool
	Targets   []Target
	// Work is what there is to do, as far as steps depend on it. Before and After are the steps that are due if
	// their guards hold.
	Work          steps.Work
	Before, After []nodemap.Step
	Secrets       secrets.Plan
	Phases        []Phase

	// Detail and Notes describe the host for the operator.
	Detail string
	Notes  message.Notes
	// End, if not nil, leaves the host alone: it is refused, or there is nothing to do.
	End *verdict.Decision
}

// Begin is the plan for a host that has not answered yet.
func Begin(j Job) *Plan { return &Plan{Job: j, Phases: []Phase{Connect, Probe}} }

// Decide makes the plan for a host.
func Decide(j Job, k Known) *Plan {
	p := Begin(j)
	p.Node = p.Node.PuttingAs(k.Host.Account)
	p.Assessment = verdict.Assess(k.Host, j.Node.Ignores)
	if p.Known = k; j.Goal == GoalVisit {
		return p
	}
	p.End = p.firstRefusal(hostRefusals)
	switch {
	case p.End != nil || p.Node.NoSystem:
	case p.Rollback != nil:
		p.Destination = p.systemRollback(p.Host).to
		p.Node.Toplevel = storepath.MustParse(p.Destination.System)
	case p.Goal == GoalSecrets: // its system is up to date, whichever it is
		p.Node.Toplevel = storepath.MustParse(p.Host.Running)
	}
	p.Variant = p.chooseVariant()
	p.Differences = verdict.Differences(p.ToRun(), p.ToBoot(), p.Host)
	if p.IsFrozen() {
		p.Differences = withoutRoutineEntry(p.Differences)
	}
	if p.forcesActivation() && !p.Node.NoSystem && !p.Needs(verdict.ActActivate) {
		p.Differences = append(p.Differences, verdict.Difference{Kind: verdict.Forced})
	}
	p.Reboot = p.rebootReason()
	p.Trial = p.trial()
	p.Activates = p.activates()
	p.AsWanted, p.Targets = p.asWanted(), p.targets()
	if p.SystemDue = p.AsWanted == "" && !p.Node.NoSystem; p.ActivatesProfiles() && len(p.DueProfiles()) > 0 {
		p.AsWanted = ""
	}
	p.Work = p.work()
	p.Secrets = secrets.Decide(p.secretsInputs())
	if p.HasSteps() {
		node := p.withDueBackups(p.withRedone())
		p.Before = steps.Due(node, steps.Before, p.Work, p.Steps)
		p.After = steps.Due(node, steps.After, p.Work, p.Steps)
	}
	p.Phases = p.phases()
	if p.End == nil {
		p.End = p.admit()
	}
	p.spareIfUntouched()
	p.End = cmp.Or(p.unclearRun(), p.End)
	if why := p.movedSincePlan(); why != nil {
		p.End, p.Detail, p.Notes = ends(verdict.Stale, why), "", nil
	}
	if what, _ := p.Awaited(); what != "" {
		p.Phases = slices.Insert(p.Phases, slices.Index(p.Phases, Probe)+1, Wait)
	}
	return p
}

// ToRun is the toplevel that the host should run, and ToBoot the one that it should boot.
func (p *Plan) ToRun() string  { return p.Variant.System }
func (p *Plan) ToBoot() string { return p.Node.Toplevel.String() }

// Needs reports whether the host needs this action to become as wanted.
func (p *Plan) Needs(action verdict.Action) bool { return verdict.Need(action, p.Differences) }

// Copies reports whether the host may lack the system, or what else it needs. The probe only looks for the system.
func (p *Plan) Copies() bool {
	return p.Goal != GoalSecrets && (!p.Host.Valid || len(p.HostNeeds()) > 0)
}

func (p *Plan) asWanted() string {
	runs, boots := !p.Needs(verdict.ActActivate), !p.Needs(verdict.ActBootEntry)
	switch {
	case p.Goal == GoalSecrets:
		return "keeps its system"
	case p.Needs(verdict.ActCopy) || p.Needs(verdict.ActSteps) || verdict.UnderWay(p.Host) || p.Reboot.IsDue():
		return ""
	case p.Goal == GoalSwitch && p.Node.NoSystem:
		return "the profiles are up to date"
	case p.Goal == GoalTest && runs:
		return "already runs this system"
	case p.Goal == GoalBoot && boots:
		return fmt.Sprintf("generation %d already boots", p.Host.Generation)
	case p.Goal == GoalSwitch && runs && boots && p.Variant.Name != "":
		return fmt.Sprintf("already boots generation %d and runs its specialisation %q", p.Host.Generation, p.Variant.Name)
	case p.Goal == GoalSwitch && runs && boots:
		return fmt.Sprintf("generation %d already runs and boots", p.Host.Generation)
	}
	return ""
}

// admit describes the host, and ends the deploy if the host refuses it or needs none.
func (p *Plan) admit() *verdict.Decision {
	h := p.Host
	if p.Goal != GoalSecrets {
		p.note(h.InstallerNote())
		if note := wentBack(h); note != nil {
			p.Notes = append(p.Notes, note)
		}
		if !p.Activates { // only an activation confirms
			p.note(verdict.PendingReturn(h))
		}
	}
	p.note(p.Secrets.SharedNote())
	end := p.firstRefusal(planRefusals)
	if end == nil || end.Cause.Kind != cause.Frozen {
		p.note(p.freezeNote())
	}
	switch {
	case end != nil:
		return end
	case p.Goal == GoalSecrets && p.Secrets.Due:
		p.Detail = p.Secrets.Describe()
		p.note(p.Secrets.UndrainedNote(p.Before))
		return nil
	case p.Goal == GoalSecrets:
		p.Detail = "the secrets are up to date"
		return ends(verdict.Unchanged, "")
	}
	p.note(p.rollbackNotes()...)
	p.note(p.Secrets.MissingNote(), p.Secrets.UndrainedNote(p.Before))
	p.note(verdict.Renaming(h, p.System.HostName), p.variantNote(), p.unprotectedNote(), p.bootNote(), p.keepDaysNote())
	if len(h.FailedUnits) > 0 && (p.AsWanted != "" || !p.Needs(verdict.ActActivate)) { // an activation names them itself
		what := "failed units: "
		if p.Secrets.Due || p.AsWanted == "" || p.WatchToRevive() != nil { // secrets, steps and a new start may repair them
			what = "failed before this deploy: "
		}
		p.note(what + strings.Join(h.FailedUnits, ", "))
	}
	if p.Detail = p.AsWanted; p.Detail == "" {
		if h.Wrapped && p.SystemDue && p.Goal.Boots() && p.Policy.BringsSystem {
			p.note("deploy-rs can't roll back to a system that deploy-ssh has deployed; if you return to deploy-rs, first deploy the same system with it")
		}
		p.Detail = p.describeDifference()
		return nil
	}
	p.note(h.Restarts())
	if p.Assessment.RebootHelps {
		p.note(p.RebootAdvice(h))
	}
	switch {
	case p.Secrets.Due:
		p.Detail += ", but " + p.Secrets.Describe()
	case p.StaleDue():
		p.Detail += ", but has stale services"
	case len(p.Before)+len(p.After) == 0 && !p.maintainsBoot():
		return ends(verdict.Unchanged, "")
	}
	return nil
}

// maintainsBoot reports whether the deploy changes the boot loader or the generations, even of a host that is up to date.
func (p *Plan) maintainsBoot() bool {
	return p.InstallBootloader || p.clearsTrial() || len(p.Surplus(p.Host.Generation)) > 0
}

// note adds those of the texts that are not empty.
func (p *Plan) note(texts ...string) {
	p.Notes = p.Notes.Add(texts...)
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
