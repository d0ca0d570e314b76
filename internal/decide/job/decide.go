package job

import (
	"cmp"
	"slices"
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

// Plan is what a deploy does on a host. It never changes: when more is known, [Decide] makes a new one. Its fields are in the
// order in which they are decided, and each rests only on those above it.
type Plan struct {
	// Job has the toplevel that the host should boot. In a rollback, and for secrets alone, the host has named that.
	Job
	Known
	// Assessment is that of the probe.
	Assessment verdict.Assessment
	Freeze     freeze.Plan
	// Rollbacks has the targets of the verb rollback, and Destination is that of its system, unless the host is refused.
	Rollbacks   rollback.Plan
	Destination verdict.Destination

	// Variant is what the host should run: the system to boot, or a specialisation of it.
	Variant     verdict.Variant
	Differences []verdict.Difference
	Reboot      boot.Reboot
	Trial       boot.Trial
	// Activates says that the running host switches to the system.
	Activates bool
	// Targets are the other profiles.
	Targets []Target
	// SystemDue says that the NixOS system is not up to date, and IsUpToDate that neither it nor a profile needs anything. What
	// can't be proved, or what a switch under way may change, is not up to date.
	SystemDue, IsUpToDate bool
	// Work is what there is to do, as far as steps depend on it.
	Work steps.Work

	// OldTrial says what happens to the remains of an earlier trial boot.
	OldTrial boot.Leftovers
	// Entry is the system's boot entry, and Cleanup says which generations go once it is made.
	Entry      boot.Entry
	Cleanup    generations.Cleanup
	Secrets    secrets.Plan
	Upgrades   upgrades.Plan
	Colleagues colleagues.Plan
	Containers containers.Plan
	Stale      stale.Plan
	// Before and After are the steps that are due if their `when` passes.
	Before, After []nodemap.Step
	Phases        []Phase

	Admission
	Lock lock.Plan
}

// Begin is the plan for a host that has not answered yet. All its parts are zero, which means that nothing is due.
func Begin(j Job) *Plan { return &Plan{Job: j, Phases: []Phase{Connect, Probe}} }

// Decide makes the plan for a host.
func Decide(j Job, k Known) *Plan {
	p := Begin(j)
	p.Known = k
	p.Node = p.Node.PuttingAs(k.Host.Account)
	p.Assessment = verdict.Assess(k.Host, j.Node.Ignores)
	p.Freeze = p.decideFreeze()
	p.Rollbacks = j.decideRollback(k)
	if j.Goal == GoalVisit {
		return p.withoutChanges()
	}

	unfit := p.hostRefusal()
	p.chooseSystem(unfit == nil)
	p.compareHost()

	p.OldTrial = p.decideLeftovers()
	p.Entry = p.decideEntry()
	p.Cleanup = p.decideCleanup()
	p.Secrets = secrets.Decide(p.secretsInputs())
	p.Upgrades = p.decideUpgrades()
	p.Colleagues = p.decideColleagues()
	p.Containers = p.decideContainers()
	p.Stale = p.decideStale()
	p.Before, p.After = p.dueSteps()
	p.Phases = p.phases()

	p.Admission = Admission{End: unfit}
	if unfit == nil {
		p.Admission = p.admit()
	}
	if p.Rollbacks.TouchesNothing() && !p.isRefused() {
		p = p.untouched()
	}
	p.End = cmp.Or(p.Rollbacks.UnclearRun(), p.End)
	if why := p.movedSincePlan(); why != nil {
		p.Admission = Admission{End: ends(verdict.Stale, why)}
	}
	p.Lock = p.decideLock()
	if p.Lock.Wait != nil {
		p.Phases = slices.Insert(p.Phases, slices.Index(p.Phases, Probe)+1, Wait)
	}
	return p
}

// withoutChanges completes the plan of a job that deploys nothing: a visit, or a rollback with nothing to undo. The other parts stay zero.
func (p *Plan) withoutChanges() *Plan {
	p.Colleagues = p.decideColleagues()
	p.Containers = p.decideContainers()
	p.Stale = p.decideStale()
	p.Lock = p.decideLock()
	return p
}

// chooseSystem sets the system that the host should boot and run. Only a host that is fit for the job can name one itself.
func (p *Plan) chooseSystem(isFit bool) {
	switch {
	case !isFit || p.Node.NoSystem:
	case p.Rollbacks.System != nil:
		p.Destination = p.Rollbacks.System.To
		p.Node.Toplevel = storepath.MustParse(p.Destination.System)
	case p.Goal == GoalSecrets: // its system is up to date, whichever it is
		p.Node.Toplevel = storepath.MustParse(p.Host.Running)
	}
	p.Variant = p.chooseVariant()
}

// compareHost works out how the host differs from that system and from the node's profiles, and whether a switch or a reboot
// gets it there.
func (p *Plan) compareHost() {
	p.Differences = p.Freeze.Counting(verdict.Differences(p.ToRun(), p.ToBoot(), p.Host))
	if p.forcesActivation() && !p.Node.NoSystem && !p.Needs(verdict.ActActivate) {
		p.Differences = append(p.Differences, verdict.Difference{Kind: verdict.Forced})
	}
	p.Reboot = p.decideReboot()
	p.Trial = p.decideTrial()
	p.Activates = p.Reboot.Activates
	p.Targets = p.targets()

	systemIsUpToDate := p.systemIsUpToDate()
	profileIsDue := p.ActivatesProfiles() && len(p.DueProfiles()) > 0
	p.SystemDue = !p.Node.NoSystem && !systemIsUpToDate
	p.IsUpToDate = systemIsUpToDate && !profileIsDue
	p.Work = p.work()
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

// maintainsBoot reports whether the deploy changes the boot loader or the generations, even of a host that is up to date.
func (p *Plan) maintainsBoot() bool {
	return p.InstallBootloader || p.OldTrial == boot.Remove || len(p.Cleanup.Surplus(p.Host.Generation)) > 0
}
