package deploy

import (
	"cmp"
	"context"
	"errors"
	"math"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// PlanOptions say how much a plan asks.
type PlanOptions struct {
	// Goal is that of the deploy that is planned; empty for a switch.
	Goal job.Goal
	// DryActivate asks hosts that have the wanted system already what its activation would do to units.
	DryActivate bool
	// NotBuilt says that the systems were not built for the plan, so the deployer's store may lack them.
	NotBuilt bool
	// Fits says why a plan file can't hold the record of a node; nil without a file.
	Fits func(report.Planned) error
}

// Foresee takes the phases that write nothing, and describes the plan for the others. Call the returned function when all
// hosts have answered; its argument, if not nil, ends the node because of another one.
func (w Planner) Foresee(ctx context.Context, o PlanOptions) func(*verdict.Decision) report.Planned {
	node, contacted := w.job.Node, w.mayEnter()
	blank := func() report.Planned {
		return report.Planned{
			Revision: w.revision(), Node: node.Name, Host: node.Host, User: node.SSH.User, Wanted: node.Toplevel.String(), BuildHost: w.job.BuildHost,
			Actions: []verdict.Action{}, NeedsReboot: []string{}, Warnings: message.Notes{}, LeftOut: node.LeftOut,
		}
	}
	p := blank()
	p.User, p.Host = w.Session.Login()
	switch {
	case !contacted:
	case w.supply.built != nil:
		p.Built, p.WantedLabel = true, w.supply.built.System.Label
	case w.system == nil:
		p.Built = profilesBuilt(node)
	case inStore(p.Wanted):
		p.Built, p.WantedLabel = true, closure.FileOf(p.Wanted, "nixos-version")
	default:
		w.entry.unbuilt = o.NotBuilt || node.BuildsOnHost(w.job.Deploy)
	}
	p.Time, p.Seconds = w.Visit().visit(ctx, func() { w.describe(ctx, &p, o) })
	p.Elevate = w.Session.Elevation()
	judge := func() {
		if w.Record.End() != nil {
			r := w.judge(w.tools.Call)
			p.Verdict, p.Meaning, p.Next, p.Reason, p.Commands = r.Verdict, r.Meaning, r.Next, r.Reason, r.Commands
		}
	}
	// overrule replaces the plan of a node that an apply would leave alone after all.
	overrule := func() {
		seen := p
		p = blank()
		p.Built, p.WantedLabel, p.Time, p.Seconds = seen.Built, seen.WantedLabel, seen.Time, seen.Seconds
		judge()
	}
	if judge(); contacted && o.Fits != nil {
		if err := o.Fits(p); err != nil {
			w.Record.Add(record.Unfit(err.Error()))
			overrule()
		}
	}
	return func(held *verdict.Decision) report.Planned {
		if warnings := p.Warnings; held != nil {
			w.Record.Add(record.Foregone{Decision: held})
			overrule()
		} else if w.Record.Answered() && p.Verdict != verdict.WrongHost {
			var notes []string
			if !w.Visit().claimLate(&notes) {
				overrule()
			}
			p.Warnings = warnings.Add(notes...)
		}
		return p
	}
}

// revision names the commit that the node's system was made from; empty without one.
func (w Planner) revision() string {
	if w.job.Source == nil || !w.job.Policy.ProtectsOthersWork {
		return ""
	}
	return (&host.Stamp{Revision: w.job.Source.Revisions[w.job.Node.Name]}).RevisionName()
}

// describe fills in what the probe and the plan say.
func (w Planner) describe(ctx context.Context, p *report.Planned, o PlanOptions) {
	w.inspectLate(ctx)
	plan := w.Record.Plan()
	p.Host, p.Warnings = cmp.Or(w.Session.Address(), p.Host), append(p.Warnings, w.Record.Notes()...).Add(w.Log.Warnings...)
	if v, _ := w.Visit().outcome(); !w.Record.Answered() || v == verdict.WrongHost {
		return
	}
	plan.Describe(p, w.Record.End() == nil)
	if plan.Source != nil {
		p.By = plan.Source.Deployer
	}
	p.HostName, p.Renaming = plan.Host.HostName, verdict.Renaming(plan.Host, plan.System.HostName)
	if w.Record.End() == nil && (w.entry.checked == nil || w.Record.Add(*w.entry.checked)) && plan.IsUpToDate {
		w.Record.Add(record.Idle{})
		p.Actions, p.RemovedGenerations = plan.Actions(), plan.Cleanup.Surplus(plan.Host.Generation)
	}
	if v, _ := w.Visit().outcome(); v == "" || v == verdict.Updated {
		p.Puts = w.steps.comparePuts(ctx, p.Steps)
	}
	switch v, _ := w.Visit().outcome(); {
	case v == verdict.Unchanged || v == verdict.Updated:
		p.Now.Label, p.NextGeneration = p.WantedLabel, plan.Host.Generation
		notes, suspects := w.steps.unheld(ctx, false)
		p.Warnings, p.MayBeUnwell = append(p.Warnings, notes...), len(suspects) > 0 || w.Record.Stranded().MayHaveAny()
		p.Warnings = p.Warnings.Add(w.Record.System().StoppedNotes()...)
		p.Warnings = p.Warnings.Add(w.Record.System().StaleNotes()...)
	case !plan.SystemDue && (len(plan.Targets) > 0 || w.system == nil):
	case p.Built && (v == "" || v == verdict.Refused || v == verdict.CopyFailed):
		w.survey(ctx, p)
	case v == "" && plan.Host.Valid:
		w.warnUncompared(ctx, p, w.compareOnHost(ctx, p))
		p.Built = w.job.Policy.BringsSystem
	case v == "":
		p.AwaitsBuild = w.hostBuilds()
	}
	w.planProfiles(ctx, p)
	if w.Record.End() == nil && (p.Built || plan.Host.Valid) {
		w.planDangers(ctx, p)
	}
	if w.Record.End() != nil {
		return
	}
	w.planUpgrades(ctx, p)
	p.Actions = plan.Actions()
	p.RemovedGenerations = plan.Cleanup.Surplus(cmp.Or(p.NextGeneration, math.MaxInt)) // a system that is not built gets a new generation
	p.Warnings = p.Warnings.Add(plan.Entry.RoomWarning())
	plan.DescribeReboot(p)
	w.foreseeEndedJobs(ctx, p)
	var err error
	switch {
	case !o.DryActivate || !plan.Activates || !plan.SystemDue:
	case !plan.Host.Valid:
		p.NoUnits = message.Of("the system is not on the host yet; copy it there with apply --goal push")
	default:
		if p.Units, err = w.system.Preview(ctx); err != nil {
			p.NoUnits = message.Of(err)
		}
	}
}

// hostBuilds reports whether an apply has the node's host build in its turn.
func (w Planner) hostBuilds() bool {
	fromPlanFile := w.job.Planned != nil
	return w.job.Policy.BringsSystem && !fromPlanFile && w.supply.built == nil && w.job.Node.BuildsOnHost(w.job.Deploy)
}

// inspectLate reads a system that was not built for this run, if our store or the host's has it anyway. Without that, the plan
// would lack the reboots and refusals that depend on the system.
func (w Planner) inspectLate(ctx context.Context) {
	plan := w.Record.Plan()
	isUnread := w.system != nil && w.job.Policy.BringsSystem && (w.entry.unbuilt || w.job.BuildsOnHost)
	if !isUnread || w.Record.End() != nil || !plan.SystemDue {
		return
	}
	var e record.Built
	var err error
	switch {
	case plan.Host.Valid:
		e.System, err = w.supply.inspectOnHost(ctx, plan.ToBoot())
	case inStore(plan.ToBoot()):
		e.System, err = closure.Inspect(plan.ToBoot())
	default:
		return
	}
	if err == nil {
		w.Record.Add(e)
		w.inspectLoader(ctx)
	} else if failure := w.Fail(ctx, err); !w.lost(ctx, err) {
		failure.Class = cause.Forbidden // it is no system
		w.Record.Add(record.Failed{Failure: failure})
	}
}

func (w Planner) planDangers(ctx context.Context, p *report.Planned) {
	if found, due := w.findDangers(ctx, w.Record.Plan().Host.Valid); due {
		earlier := len(w.Record.Notes())
		w.Record.Add(found)
		p.Dangers, p.Warnings = w.Record.Dangers(), append(p.Warnings, w.Record.Notes()[earlier:]...)
		p.Alerts = append(p.Alerts, w.Record.Alerts()...)
		p.Warnings = p.Warnings.Add(found.Effects.Notes()...)
		p.AwaitsSteps = len(w.Record.PendingDangers()) > 0 && w.Record.End() == nil && w.Record.Plan().Settings.RefusesDangers()
	}
}

// survey adds which paths of the closure the host lacks, and how the closure differs from the
// running one. Without an answer the plan still stands, and says what it lacks.
func (w Planner) survey(ctx context.Context, p *report.Planned) {
	s, err := w.surveyOf(ctx, p.Wanted, w.Record.Plan().Host.Base)
	defer func() { p.Warnings = p.Warnings.Add(record.Reconnected(w.Session.Reconnects())...) }()
	switch {
	case errors.Is(err, closure.ErrNotBuilt):
		p.Built = false
		return
	case err != nil && w.lost(ctx, err):
		return
	case err != nil:
		p.Warnings = append(p.Warnings, message.Of("could not find out what would change: ", err))
		return
	}
	if p.Now.Label = s.Label; s.Before != nil {
		p.Packages, p.Size = new(packages.Diff(s.Before, s.After)), &report.SizeChange{Before: s.Sizes.Sum(s.Before), After: s.Sizes.Sum(s.After)}
	}
	p.Copy = toCopy(s)
	p.Space = &report.Space{StoreFree: s.StoreFree, StoreNeeds: s.MissingBytes, BootFree: -1}
	if boot := w.Record.Plan().Entry.Forecast.Rooms; len(boot) > 0 {
		p.Space.BootFree, p.Space.BootNeeds = boot[0].Free, boot[0].Needs
	}
	p.NextGeneration, p.Warnings = nextGeneration(w.Record.Plan().Host, s, p.Wanted), p.Warnings.Add(s.Notes...)
	if w.foreseeCopy(s); w.Record.End() != nil {
		return
	}
	w.warnUncompared(ctx, p, w.compareFiles(ctx, s, p))
}

// surveyOf compares the closure of a wanted path with that of a path on the host; empty for its running system.
func (w Planner) surveyOf(ctx context.Context, wanted, against string) (closure.Survey, error) {
	engine := w.supply.copier(w.Record.Plan())
	engine.Against = against
	return retry(ctx, w.Session, func() (closure.Survey, error) {
		if b := w.supply.buildHost(); b != nil {
			return engine.SurveyFrom(ctx, b, w.Session.Remote, wanted)
		}
		return engine.Survey(ctx, w.Session.Remote, wanted)
	})
}

func toCopy(s closure.Survey) *report.ToCopy {
	return &report.ToCopy{
		Paths: len(s.After), Missing: s.Missing, NarBytes: s.MissingBytes,
		CachesAsked: s.CachesAsked, InCaches: s.InCaches, InCachesBytes: s.InCachesBytes, Patches: (*report.Patches)(s.Patches),
	}
}

// foreseeCopy ends the node if its copy would fail. A host that builds gets only derivations.
func (w Planner) foreseeCopy(s closure.Survey) {
	if s.Refusal != nil && s.Missing > 0 && w.Record.End() == nil && !w.hostBuilds() {
		failure := cmp.Or(w.Session.NeededRoot(s.Refusal), &cause.Failure{Text: message.Of(s.Refusal), Cause: cause.Of(s.Refusal)})
		w.Record.Add(record.Copied{Failure: failure})
	}
}

func (w Planner) warnUncompared(ctx context.Context, p *report.Planned, err error) {
	if err != nil && !w.lost(ctx, err) {
		p.Warnings = append(p.Warnings, message.Of("could not compare the files of the systems: ", err))
	}
}

// lost ends the node if an error says that its host is gone, or is another machine.
func (w Planner) lost(ctx context.Context, err error) bool {
	failure := w.Fail(ctx, err)
	if failure.Class != cause.OtherMachine && (!failure.Connection || w.Record.End() != nil) {
		return false
	}
	w.Record.Add(record.Failed{Failure: failure})
	return true
}

// nextGeneration is the number that nix-env --set will give the wanted system: that of the newest
// generation if it leads there, otherwise the next one.
func nextGeneration(h host.Host, s closure.Survey, wanted string) int {
	switch {
	case h.Profile == wanted:
		return h.Generation
	case s.NewestSystem == wanted:
		return s.Newest
	}
	return s.Newest + 1
}
