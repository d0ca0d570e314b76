package record

import (
	"reflect"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/stranded"
)

// This file has what a deploy does about services that have failed since a downgrade. They fail its result, but are no end: the deploy
// has not caused that, so it makes its boot entry, and nothing is rolled back.

// Stranded is the view of a record that is about those services.
type Stranded struct{ *Record }

func (r *Record) Stranded() Stranded { return Stranded{r} }

// VersionsCompared has the services with data that have another version in the running system than in an earlier one.
type VersionsCompared struct {
	upgrades.Move
	Changes []stranded.Change
	// Failure says why the systems could not be compared.
	Failure string
}

func (e VersionsCompared) assess(r *Record) (f finding) {
	if e.Failure != "" && len(r.Stranded().failing()) > 0 {
		f.quote(message.Quoting("could not check whether the failed units were downgraded", e.Failure))
	}
	return f
}

// StrandedStarted says that the deploy has started these units again, and has waited for the services to settle.
type StrandedStarted struct {
	Units []string
	// Host is nil without a reading after that.
	Host *host.Host
}

func (e StrandedStarted) assess(r *Record) finding {
	f := Note(prefixed("started again after a downgrade: ", strings.Join(e.Units, ", "))).assess(r)
	if r.Stranded().isUsable(e.Host) {
		f.seen = e.Host
	}
	return f
}

// StrandedChecked ends the search at the end of a deploy. Without it, as in a plan, the services fail nothing and stay remembered.
type StrandedChecked struct {
	// Failed are those of [Stranded.Unproven] that further readings have shown as failed.
	Failed []string
	// IsCutShort says that the host has not answered. The others then stay remembered, although they were last seen working.
	IsCutShort bool
}

func (e StrandedChecked) assess(*Record) (f finding) {
	if e.IsCutShort {
		f.note("could not check whether the services that had failed since a downgrade stay up")
	}
	return f
}

func (r Stranded) isUsable(reading *host.Host) bool {
	return reading != nil && reading.UnitsUnread == "" && reading.Running == r.plan.Host.Running
}

// isKnown reports whether the last reading shows the host as the deploy leaves it.
func (r Stranded) isKnown() bool {
	return r.Answered() && !r.plan.Node.NoSystem && r.plan.Goal.ChangesHosts() && (!r.hasFailed() || r.seenAfter())
}

// answersForThem reports whether the job is about what the host runs, and goes well so far.
func (r Stranded) answersForThem() bool {
	p := r.plan
	return r.isKnown() && !r.hasFailed() && p.MakesRun() && p.Destination.Rule != verdict.Untouched
}

// memory has those that the probe has shown. A host without a record of them may still remember the downgrade.
func (r Stranded) memory() host.Stranded {
	switch p := r.plan; {
	case p.Host.Stranded != nil:
		return *p.Host.Stranded
	case len(p.Assessment.Stranded) > 0:
		return host.Stranded{System: p.Host.BaseOf(p.Host.Running), Services: p.Assessment.Stranded}
	}
	return host.Stranded{}
}

// failing names the units that fail now, apart from those that the node ignores.
func (r Stranded) failing() []string {
	units := r.System().leftFailing().Failed
	if r.Last().UnitsUnread != "" {
		units = r.plan.Host.Failing()
	} else if r.isUsable(lastOrZero[StrandedStarted](r.Record).Host) {
		units = r.Last().FailedUnits
	}
	return slices.DeleteFunc(lists.Union(units, lastOrZero[StrandedChecked](r.Record).Failed), r.job.Node.Ignores)
}

// AtRisk names the services that are stranded if they fail. One reading can't clear them: it may catch a start that is about to fail.
func (r Stranded) AtRisk() []string {
	if !r.isKnown() {
		return nil
	}
	e := r.evidence()
	return slices.DeleteFunc(lists.Union(e.AtRisk().Units(), e.Among(r.failing()).Units()), r.job.Node.Ignores)
}

// Unproven names those of them that the last reading doesn't show as failing.
func (r Stranded) Unproven() []string { return lists.Without(r.AtRisk(), r.failing()) }

// MayHaveAny reports whether a deploy would have to look for stranded services, even on a host that is up to date.
func (r Stranded) MayHaveAny() bool { return len(r.AtRisk())+len(r.Uncompared()) > 0 }

func (r Stranded) hasFailed() bool { return r.End() != nil && !r.End().Verdict.Good() }

// returnedFrom are the systems from which this deploy has taken the host to an earlier one.
func (r Stranded) returnedFrom() (systems []string) {
	p := r.plan
	goesBack := slices.ContainsFunc(p.Comparison.Brought, upgrade.Upgrade.IsLower)
	if !p.Policy.BringsSystem {
		downgrades, _ := p.Upgrades.RollbackChanges()
		goesBack = len(downgrades) > 0
	}
	if goesBack {
		systems = append(systems, p.Host.BaseOf(p.Host.Running))
	}
	if r.hasFailed() {
		systems = append(systems, lists.Map(r.Outcome().Returns().Made, func(move upgrades.Move) string { return move.From })...)
	}
	return systems
}

func (r Stranded) running() string { return r.Last().BaseOf(r.Last().Running) }

// Uncompared returns the moves whose systems must still be compared.
func (r Stranded) Uncompared() []upgrades.Move {
	h := r.plan.Host
	hasReturnedUnseen := len(stranded.Left(h)) > 0 && h.Failure == nil && !verdict.Unproven(h) && h.BaseOf(h.Running) == h.Profile
	mayHaveAny := len(r.failing()) > 0 || h.Stranded != nil || hasReturnedUnseen
	if !r.isKnown() || !mayHaveAny {
		return nil
	}
	earlier := slices.Concat(r.returnedFrom(), stranded.Left(r.plan.Host), []string{r.memory().System})
	return slices.DeleteFunc(upgrades.MovesTo(r.running(), earlier...), func(move upgrades.Move) bool {
		_, isCompared := r.comparisonWith(move.From)
		return isCompared
	})
}

func (r Stranded) comparisonWith(system string) (VersionsCompared, bool) {
	for _, entry := range r.entries {
		if e, ok := entry.event.(VersionsCompared); ok && e.Move == (upgrades.Move{From: system, To: r.running()}) {
			return e, true
		}
	}
	return VersionsCompared{}, false
}

func (r Stranded) evidence() stranded.Evidence {
	now := r.Last()
	now.Failure = r.plan.Host.Failure
	onHost := stranded.OnHost(now)
	e := stranded.Evidence{Returns: onHost.Returns, TimerJobs: onHost.TimerJobs}
	for _, system := range r.returnedFrom() {
		compared, _ := r.comparisonWith(system)
		e.Returns = append(e.Returns, compared.Changes...)
	}
	for _, system := range stranded.Left(r.plan.Host) { // the running system may be its successor, so only numbers show a downgrade
		compared, _ := r.comparisonWith(system)
		e.Returns = append(e.Returns, lists.Filter(compared.Changes, stranded.Change.IsLower)...)
	}
	if r.hasFailed() {
		e.NewlyFailed = r.Outcome().BrokenUnits()
	}
	// If the garbage collector has deleted the remembered system, nothing shows that the running one has the same versions.
	memory := r.memory()
	since, isCompared := r.comparisonWith(memory.System)
	hasJustRun := memory.System == r.plan.Host.BaseOf(r.plan.Host.Running)
	isOnHost := slices.ContainsFunc(r.plan.Host.Generations, func(g host.Generation) bool { return g.System == memory.System })
	isCollected := since.Failure != "" && !isOnHost
	if hasJustRun || memory.System == r.running() || (isCompared && !isCollected) {
		e.Remembered, e.Since = memory.Services, since.Changes
	}
	return e
}

// StartIsDue reports whether the deploy has come to where an activation would have started the services, and none does.
func (r Stranded) StartIsDue() bool {
	p := r.plan
	startsNothing := !p.Needs(verdict.ActActivate) && !p.Reboot.IsDue()
	isPending := !happened[StrandedStarted](r.Record) && job.Profiles.Precedes(r.Next())
	return r.answersForThem() && startsNothing && isPending && !p.Freeze.IsFrozen
}

// Startable returns those of the services that a switch would start, by a reading of all units. It leaves out one that somebody has
// stopped, perhaps to restore its data.
func (r Stranded) Startable(now host.Host) []string {
	if r.System().isOvertaken(now) {
		return nil
	}
	failed := host.WatchRecord{State: host.WatchFailed, Units: lists.Intersect(r.AtRisk(), now.FailedUnits)}
	return verdict.Revivable(failed, now, r.System().blame())
}

// counted returns the services that fail a deploy which has gone well otherwise.
func (r Stranded) counted() stranded.Services {
	if !r.answersForThem() || !happened[StrandedChecked](r.Record) {
		return nil
	}
	return r.evidence().Among(r.failing())
}

// Failure is the decision that replaces the good end of a deploy; nil if none does.
func (r Stranded) Failure() *verdict.Decision {
	services := r.counted()
	if len(services) == 0 || r.job.AcceptDegraded {
		return nil
	}
	return &verdict.Decision{Verdict: verdict.Degraded, Reason: message.Of(services.Reason()), Units: services.Units(), Cause: cause.Cause{Kind: cause.Stranded}}
}

// acceptedNote is empty unless the operator has let such services pass.
func (r Stranded) acceptedNote() string {
	if services := r.counted(); len(services) > 0 && r.job.AcceptDegraded {
		return acceptedNote + services.Reason()
	}
	return ""
}

// unresolved names the services at risk that don't fail, but haven't been seen to work either. One that somebody has stopped would
// fail again at the next boot.
func (r Stranded) unresolved() []string {
	if lastOrZero[StrandedChecked](r.Record).IsCutShort {
		return r.AtRisk()
	}
	units := r.Last().Units.ByName()
	return lists.Filter(r.AtRisk(), func(name string) bool {
		unit := units[name]
		return unit.Load == "loaded" && unit.Active == "inactive" && !unit.Done
	})
}

// toRemember returns what the host should remember after the deploy, which may be nil. isNews says that its history needs a line for that.
func (r Stranded) toRemember() (memory *host.Stranded, isNews bool) {
	earlier := r.plan.Host.Stranded
	if !r.isKnown() || !happened[StrandedChecked](r.Record) {
		return earlier, false
	}
	if r.acceptedNote() != "" {
		return nil, true
	}
	if services := r.evidence().Among(lists.Union(r.failing(), r.unresolved())); len(services) > 0 {
		memory = &host.Stranded{System: r.running(), Services: services}
	}
	haveRecovered := memory == nil && !r.hasFailed() && len(r.AtRisk()) > 0
	return memory, haveRecovered || !reflect.DeepEqual(memory, earlier)
}
