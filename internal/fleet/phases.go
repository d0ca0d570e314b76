package fleet

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/sourcegraph/conc/panics"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// phase is one phase of a deploy.
type phase struct {
	name report.PhaseName
	// enters says that the phase belongs to the way into the host.
	enters bool
	// part is set in the row of a part's steps. Each step of a node is a phase of its own, with the
	// step's name.
	part steps.Part
	step string
	// writes is what of a host the phase may change.
	writes writes
	// taken reports whether the node takes the phase; nil means that every node does.
	taken func(*deployment) bool
	// applies reports whether the phase is on the way that the host turns out to need, with or without a reboot; nil
	// means that it is on both.
	applies func(*deployment) bool
	// rebooted tells the steps after a reboot from the same ones without it.
	rebooted bool
	// due reports whether there is something to do in the phase; nil means that the work on the host decides.
	due func(*deployment) bool
	// action is what the phase does about a host that is not as wanted; plans name it.
	action verdict.Action
	// without is how a node ends that a stop rule keeps from the phase when an earlier one may have
	// changed its system.
	without verdict.Decision
	run     func(*deployment, context.Context) outcome
}

// writes says what a phase may change.
type writes int

const (
	nothing  writes = iota
	toStore         // the host's store gets more paths
	toSystem        // what the host runs or boots may change
)

// phases are all of them, in the one order in which every node takes them.
var phases = []phase{
	{name: report.Connect, enters: true, run: func(d *deployment, ctx context.Context) outcome { return d.connect(ctx) }},
	{name: report.Probe, enters: true, run: func(d *deployment, ctx context.Context) outcome { return d.probe(ctx) }},
	{name: report.Checks, taken: (*deployment).hasSteps, run: (*deployment).checkSteps},
	{name: report.Copy, writes: toStore, action: verdict.ActCopy, run: (*deployment).copy},
	{name: report.Build, writes: toStore, taken: (*deployment).buildsOnHost, run: (*deployment).buildOnHost},
	{name: report.DryActivate, writes: toSystem, taken: (*deployment).dryActivates, run: (*deployment).dryActivate},
	{name: report.Secrets, writes: toStore, taken: (*deployment).placesSecrets, due: (*deployment).secretsDueNow, action: verdict.ActSecrets, run: (*deployment).placeSecrets},
	{name: report.Before, writes: toStore, part: steps.Before},
	{name: report.Switch, writes: toSystem, taken: (*deployment).mayActivate, applies: (*deployment).activates, action: verdict.ActActivate, run: (*deployment).activate},
	{
		name: report.Restart, writes: toSystem, taken: (*deployment).placesSecrets, due: (*deployment).secretsDueNow, run: (*deployment).renew,
		without: verdict.Decision{Verdict: verdict.Unfinalized, Reason: "units that use changed secrets were not restarted, and the boot entry was not made"},
	},
	{
		name: report.After, writes: toSystem, applies: (*deployment).staysUp, part: steps.After, action: verdict.ActSteps,
		without: verdict.Decision{Verdict: verdict.Unfinalized, Reason: "the steps after the activation were not taken, and the boot entry was not made"},
	},
	{name: report.Review, taken: (*deployment).finishesSteps, applies: (*deployment).reviewsEarly, run: (*deployment).review},
	{
		name: report.Finalize, writes: toSystem, taken: (*deployment).boots, action: verdict.ActBootEntry, run: (*deployment).finalize,
		without: verdict.Decision{Verdict: verdict.Unfinalized, Reason: "the boot entry was not made"},
	},
	{
		name: report.Reboot, writes: toSystem, taken: (*deployment).mayReboot, applies: (*deployment).reboots, action: verdict.ActReboot, run: (*deployment).reboot,
		without: verdict.Decision{Verdict: verdict.NotRebooted, Reason: "the host was not rebooted"},
	},
	{
		name: report.Specialise, writes: toSystem, taken: (*deployment).mayReboot, applies: (*deployment).resumes, run: (*deployment).resume,
		without: verdict.Decision{Verdict: verdict.Degraded, Reason: "the host runs the base system: the specialisation was not activated after the reboot"},
	},
	{
		name: report.After, writes: toSystem, taken: (*deployment).mayReboot, applies: (*deployment).reboots, rebooted: true, part: steps.After,
		without: verdict.Decision{Verdict: verdict.Degraded, Reason: "the steps after the reboot were not taken"},
	},
	{name: report.Review, taken: (*deployment).finishesSteps, applies: (*deployment).reviewsLate, run: (*deployment).review},
	{name: report.Tidy, writes: toSystem, taken: (*deployment).tidies, due: (*deployment).tidyDue, run: (*deployment).tidy},
}

func (d *deployment) dryActivates() bool { return d.fleet.Goal == GoalDryActivate }
func (d *deployment) boots() bool        { return d.fleet.Goal.boots() }

// phasesOf are the phases that a node takes, in their order.
func phasesOf(d *deployment) []phase {
	var all []phase
	for _, p := range phases {
		switch {
		case p.taken != nil && !p.taken(d):
		case d.fleet.Goal == GoalSecrets && !p.enters && p.due == nil: // it leaves systems and steps alone
		case p.part == "":
			all = append(all, p)
		case d.hasSteps():
			for _, step := range p.part.Of(d.node) {
				all = append(all, p.of(step))
			}
		}
	}
	return all
}

// takes reports whether the node takes the phase of that name.
func (d *deployment) takes(name report.PhaseName) bool {
	return slices.ContainsFunc(d.phases, func(p phase) bool { return p.name == name })
}

// of is the phase of one step.
func (p phase) of(step nodemap.Step) phase {
	part := p.part
	p.step = step.Name
	p.run = func(d *deployment, ctx context.Context) outcome { return d.takeStep(ctx, part, step) }
	return p
}

// idle reports whether there is nothing to do for the node in a phase that it takes: the step is not due,
// or the host is as wanted and only steps are left, and perhaps the copy of their programs.
func (d *deployment) idle(p phase) bool {
	switch {
	case p.applies != nil && !p.applies(d):
		return true
	case p.name == report.Finalize && d.fleet.InstallBootloader:
		return false
	case p.name == report.Review:
		return !d.reviewDue()
	case p.due != nil:
		return d.answered && !d.probesFirst() && !p.due(d)
	case p.step != "":
		return !slices.ContainsFunc(d.due(p.part), func(s nodemap.Step) bool { return s.Name == p.step })
	case p.writes == nothing || !d.answered || d.work() != steps.Nothing:
		return false
	}
	return p.writes != toStore || !d.copies() || d.idleSteps()
}

// probesFirst reports whether the host has to be probed again before a phase writes.
func (d *deployment) probesFirst() bool {
	return d.written == nothing && d.outdated() || d.written == toStore && (d.lost || d.overtaken)
}

// outcome is the result of a phase. end is nil when the deploy goes on.
type outcome struct {
	detail string
	notes  []string
	end    *verdict.Decision
	copied *report.Copied // of the copy alone
	// lacks says that nothing has happened, because the host has lost the closure since its probe.
	lacks bool
}

func end(v verdict.Verdict, reason string) outcome {
	return outcome{end: &verdict.Decision{Verdict: v, Reason: reason}}
}

// because names the cause of an outcome that ends the deploy.
func (o outcome) because(c cause.Cause) outcome {
	o.end.Cause = c
	return o
}

// performed is a phase that has ended, and when.
type performed struct {
	outcome
	name    report.PhaseName
	step    string // of a part's phase
	at      time.Time
	seconds float64
	// reconnects counts the lost connections that were replaced meanwhile; a note says so.
	reconnects int
}

// contained keeps a panic with its node. A host's answer may cause one, and other nodes may be in the middle of a switch.
func contained(ctx context.Context, run func(context.Context) outcome) (o outcome) {
	if caught := panics.Try(func() { o = run(ctx) }); caught != nil {
		return end(verdict.Unknown, "deploy-ssh has a bug; please report it: "+caught.String())
	}
	return o
}

// measure runs a phase.
func (a *access) measure(ctx context.Context, name report.PhaseName, run func(context.Context) outcome) performed {
	began := time.Now()
	p := performed{outcome: contained(ctx, run), name: name}
	p.at, p.reconnects = time.Now(), a.reconnects
	p.seconds = p.at.Sub(began).Seconds()
	p.notes = slices.Concat(p.notes, a.reconnectsNote())
	return p
}

// runPhase runs a phase. The returned function concludes it: it is called in list order, where
// nodes take the phase side by side.
func (d *deployment) runPhase(ctx context.Context, p phase) (conclude func() *verdict.Decision) {
	if d.idle(p) {
		return func() *verdict.Decision { return nil }
	}
	d.begins(p.name, p.step)
	if p.writes != nothing {
		end := d.runWriting(ctx, p)
		return func() *verdict.Decision { return end }
	}
	done := d.measure(ctx, p.name, func(ctx context.Context) outcome { return p.run(d, ctx) })
	return func() *verdict.Decision { return d.conclude(d.compare(done)) }
}

// longSupply is the time of a copy beside which one more probe doesn't matter.
const longSupply = 10 * time.Second

// runWriting runs a phase that may write. Before the first one that does, an outdated probe is
// repeated, and so it is when the connection was lost during the copy: a switch belongs to one boot.
func (d *deployment) runWriting(ctx context.Context, p phase) (end *verdict.Decision) {
	if p.name == report.Copy {
		defer func() {
			if end == nil { // otherwise a stop rule may keep later nodes from their copies
				d.supply.letPass()
			}
		}()
		if copied := d.copiedAhead(); copied != nil {
			return d.conclude(*copied)
		}
	}
	if d.probesFirst() {
		if end := d.conclude(d.probeAgain(ctx)); end != nil {
			return end
		}
		if end := d.supplyAgain(ctx, p); end != nil {
			return end
		}
		if d.idle(p) {
			return nil
		}
		d.begins(p.name, p.step) // again, after the probe
	}
	// A copy takes its time, in which a host can move away from a plan.
	if p.writes == toSystem || !d.host.Valid && d.fleet.Planned == nil {
		d.written = max(d.written, p.writes)
	}
	run := func(ctx context.Context) outcome { return p.run(d, ctx) }
	done := d.measure(ctx, p.name, run)
	if done.lacks {
		d.host.Valid = false
		if end := d.supplyAgain(ctx, p); end != nil {
			return end
		}
		done = d.measure(ctx, p.name, run)
		done.notes = append([]string{"the host had collected the system as garbage since its probe, and got it again"}, done.notes...)
	}
	done.step = p.step
	// The guard judges the probe, and a colleague can deploy during a long copy or build.
	if supplied := p.name == report.Build || p.name == report.Copy && !d.buildsOnHost(); supplied && d.fleet.Source != nil {
		d.overtaken = done.seconds > longSupply.Seconds()
	}
	return d.conclude(done)
}

// supplyAgain repeats the phases before p that bring the system to the host, if the host had it and has
// collected it as garbage by now.
func (d *deployment) supplyAgain(ctx context.Context, p phase) *verdict.Decision {
	for _, earlier := range d.phases {
		if earlier.name == p.name || d.host.Valid {
			break
		}
		if earlier.writes != toStore || earlier.step != "" || earlier.due != nil {
			continue
		}
		if end := d.runWriting(ctx, earlier); end != nil {
			return end
		}
	}
	return nil
}

// conclude makes the record of a phase. It returns what ends the deploy; nil when it goes on.
func (d *deployment) conclude(p performed) *verdict.Decision {
	if p.name == report.Probe && p.end == nil {
		d.forgetOld() // a host is not as wanted because it was so a while ago
	}
	p = d.judge(p)
	record := &report.Phase{
		Time: p.at, Node: d.node.Name, Name: p.name, Step: p.step, OK: true,
		Seconds: p.seconds, Detail: p.detail, Notes: p.notes, Copied: p.copied, Address: d.address(),
	}
	if p.end != nil {
		record.OK = p.end.Verdict.Good()
		if record.Detail == "" {
			record.Detail = p.end.Reason
		}
	}
	if p.name == report.Probe && record.OK {
		record.Generation = d.host.ChosenGeneration
	}
	if p.step != "" {
		record.Output = d.takePrinted()
	}
	d.notes = append(d.notes, p.notes...)
	d.detail = cmp.Or(p.detail, d.detail)
	d.seconds += p.seconds
	d.emit(report.Record{Phase: record})
	if p.end != nil {
		p.end.Notes = append(d.notes, p.end.Notes...)
	}
	return p.end
}
