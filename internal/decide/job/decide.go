package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/boot"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/colleagues"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/containers"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/freeze"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/generations"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/lock"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/secrets"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/stale"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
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
	Comparison upgrades.Comparison
	// Lineage is what the deployer knows about the systems of [Plan.ComparedRecords], by toplevel.
	Lineage map[string]colleagues.Lineage
	// Watched says that the rollout relies on the watch after this deploy.
	Watched bool
	// FirstProbe and OtherRollbacks let a rollback recognise another one that runs at the same time.
	FirstProbe     *host.Host
	OtherRollbacks []time.Time
	lock.Tenure
}

// Plan is what a deploy does on a host. It never changes: when more is known, [Decide] makes a new one.
type Plan struct {
	// Job has the toplevel that the host should boot. In a rollback, and for secrets alone, the host has named that.
	Job
	Known
	// Assessment is that of the probe.
	Assessment verdict.Assessment
	Freeze     freeze.Plan
	// Rollbacks has the targets of the verb rollback.
	Rollbacks  rollback.Plan
	Containers containers.Plan
	Upgrades   upgrades.Plan
	Colleagues colleagues.Plan
	Lock       lock.Plan
	Stale      stale.Plan
	// Destination is the target of a rollback of the system.
	Destination verdict.Destination
	// Variant is what the host should run: that system, or a specialisation of it.
	Variant     verdict.Variant
	Differences []verdict.Difference
	// Reboot says whether the host reboots into the system, and why.
	Reboot boot.Reboot
	Trial  boot.Trial
	// OldTrial says what happens to the remains of an earlier trial boot.
	OldTrial boot.Leftovers
	// Entry is the system's boot entry, and Cleanup says which generations go once it is made.
	Entry   boot.Entry
	Cleanup generations.Cleanup
	// Activates says that the running host switches to the system.
	Activates bool
	// IsUpToDate says that the host's system and profiles need nothing. It is false if that can't be proved, or if a switch under
	// way may change it.
	IsUpToDate bool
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
	p.Known = k
	p.Freeze = p.decideFreeze()
	p.Rollbacks = j.decideRollback(k)
	if j.Goal == GoalVisit {
		p.Containers = p.decideContainers()
		p.Stale = p.decideStale()
		p.Colleagues = p.decideColleagues()
		p.Lock = p.decideLock()
		return p
	}
	p.End = p.firstRefusal(hostRefusals)
	switch {
	case p.End != nil || p.Node.NoSystem:
	case p.Rollbacks.System != nil:
		p.Destination = p.Rollbacks.System.To
		p.Node.Toplevel = storepath.MustParse(p.Destination.System)
	case p.Goal == GoalSecrets: // its system is up to date, whichever it is
		p.Node.Toplevel = storepath.MustParse(p.Host.Running)
	}
	p.Variant = p.chooseVariant()
	p.Differences = p.Freeze.Counting(verdict.Differences(p.ToRun(), p.ToBoot(), p.Host))
	if p.forcesActivation() && !p.Node.NoSystem && !p.Needs(verdict.ActActivate) {
		p.Differences = append(p.Differences, verdict.Difference{Kind: verdict.Forced})
	}
	p.Reboot = p.decideReboot()
	p.Trial = p.decideTrial()
	p.OldTrial = p.decideLeftovers()
	p.Activates = p.Reboot.Activates
	p.Targets = p.targets()
	p.SystemDue = !p.Node.NoSystem && !p.systemIsUpToDate()
	p.IsUpToDate = p.systemIsUpToDate() && !(p.ActivatesProfiles() && len(p.DueProfiles()) > 0)
	p.Work = p.work()
	p.Entry = p.decideEntry()
	p.Cleanup = p.decideCleanup()
	p.Secrets = secrets.Decide(p.secretsInputs())
	p.Upgrades = p.decideUpgrades()
	p.Colleagues = p.decideColleagues()
	if p.HasSteps() {
		node := p.Upgrades.WithDueBackups(p.withRedone())
		p.Before = steps.Due(node, steps.Before, p.Work, p.Steps)
		p.After = steps.Due(node, steps.After, p.Work, p.Steps)
	}
	p.Containers = p.decideContainers()
	p.Stale = p.decideStale()
	p.Phases = p.phases()
	if p.End == nil {
		p.End = p.admit()
	}
	if p.Rollbacks.TouchesNothing() && (p.End == nil || p.End.Verdict == verdict.Unchanged) {
		p = p.untouched()
	}
	p.End = cmp.Or(p.Rollbacks.UnclearRun(), p.End)
	if why := p.movedSincePlan(); why != nil {
		p.End, p.Detail, p.Notes = ends(verdict.Stale, why), "", nil
	}
	p.Lock = p.decideLock()
	if p.Lock.Wait != nil {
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

// systemIsUpToDate reports whether the goal leaves nothing to do about the NixOS system.
func (p *Plan) systemIsUpToDate() bool {
	runs, boots := !p.Needs(verdict.ActActivate), !p.Needs(verdict.ActBootEntry)
	hasOtherWork := p.Needs(verdict.ActCopy) || p.Needs(verdict.ActSteps) || p.Reboot.IsDue()
	switch {
	case p.Goal == GoalSecrets:
		return true
	case hasOtherWork || verdict.UnderWay(p.Host):
		return false
	case p.Goal == GoalTest:
		return runs
	case p.Goal == GoalBoot:
		return boots
	case p.Goal == GoalSwitch:
		return p.Node.NoSystem || (runs && boots)
	}
	return false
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
	p.note(p.Freeze.Notes(end)...)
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
	p.note(p.rejectedNotes()...)
	p.note(p.Secrets.MissingNote(), p.Secrets.UndrainedNote(p.Before))
	p.note(verdict.Renaming(h, p.System.HostName), p.variantNote(), p.Trial.Note(), p.Entry.Note(), p.Cleanup.Note())
	if len(h.FailedUnits) > 0 && (p.IsUpToDate || !p.Needs(verdict.ActActivate)) { // an activation names them itself
		what := "failed units: "
		if p.Secrets.Due || !p.IsUpToDate || p.WatchToRevive() != nil { // secrets, steps and a new start may repair them
			what = "failed before this deploy: "
		}
		p.note(what + strings.Join(h.FailedUnits, ", "))
	}
	if !p.IsUpToDate {
		if h.Wrapped && p.SystemDue && p.Goal.Boots() && p.Policy.BringsSystem {
			p.note("deploy-rs can't roll back to a system that deploy-ssh has deployed; if you return to deploy-rs, first deploy the same system with it")
		}
		p.Detail = p.describeDifference()
		return nil
	}
	p.Detail = p.describeUpToDate()
	p.note(h.Restarts())
	if p.Assessment.RebootHelps {
		p.note(p.Reboot.Advice(h.NeedsReboot))
	}
	switch {
	case p.Secrets.Due:
		p.Detail += ", but " + p.Secrets.Describe()
	case p.Stale.IsDue:
		p.Detail += ", but has stale services"
	case len(p.Before)+len(p.After) == 0 && !p.maintainsBoot():
		return ends(verdict.Unchanged, "")
	}
	return nil
}

// maintainsBoot reports whether the deploy changes the boot loader or the generations, even of a host that is up to date.
func (p *Plan) maintainsBoot() bool {
	return p.InstallBootloader || p.OldTrial == boot.Remove || len(p.Cleanup.Surplus(p.Host.Generation)) > 0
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
