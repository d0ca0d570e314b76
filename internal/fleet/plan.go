package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"time"

	"github.com/sourcegraph/conc/pool"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
)

// PlanOptions say how much a plan asks.
type PlanOptions struct {
	// DryActivate asks hosts that have the wanted system already what its activation would do to
	// units.
	DryActivate bool
	// NotBuilt says that the systems were not built for the plan, so the deployer's store may lack
	// them.
	NotBuilt bool
	// Fits says why a plan file can't hold the record of a node; nil without a file.
	Fits func(report.Planned) error
}

// Plan reports what [Fleet.Run] would do with each node, and changes no host. It asks the hosts side
// by side. buildErrors has the nodes that did not build. There is one record for each node, in
// order.
//
// The phases are those of a deploy: a plan runs the ones that write nothing, and the others name
// their action. So the two can't disagree.
func (f *Fleet) Plan(ctx context.Context, nodes []nodemap.Node, buildErrors map[string]error, options PlanOptions) []report.Planned {
	f.Goal = GoalSwitch
	all := make([]report.Planned, len(nodes))
	deployments := make([]*deployment, len(nodes))
	f.register(nodes)
	work := pool.New().WithMaxGoroutines(statusesAtOnce)
	for i, node := range nodes {
		deployments[i] = f.deployment(ctx, i, node)
		work.Go(func() { all[i] = deployments[i].planned(ctx, buildErrors[node.Name], options) })
	}
	work.Wait()
	order := &Run{fleet: f, nodes: deployments}
	order.link()
	for i, d := range deployments {
		if p := &all[i]; p.Verdict == verdict.Skipped {
			d.decided = &verdict.Decision{Verdict: verdict.Skipped}
		} else if held := order.behindSkipped(d); held != nil && p.Verdict != verdict.EvalFailed && p.Verdict != verdict.BuildFailed {
			d.decided = held
			d.overrule(p, *held)
		} else if d.answered && p.Verdict != verdict.WrongHost {
			// Which node has a machine is known when all hosts have answered.
			why, notes := d.assignMachine()
			warnings := append(p.Warnings, notes...)
			if why != "" {
				d.overrule(p, verdict.Decision{Verdict: verdict.WrongHost, Reason: why})
			}
			p.Warnings = warnings
		}
		f.emit(report.Record{Planned: &all[i]})
	}
	return all
}

// overrule replaces the plan of a node that an apply would leave alone after all.
func (d *deployment) overrule(p *report.Planned, decision verdict.Decision) {
	seen := *p
	*p = newPlanned(d.node)
	p.Built, p.WantedLabel, p.Time, p.Seconds = seen.Built, seen.WantedLabel, seen.Time, seen.Seconds
	p.BuildHost = seen.BuildHost
	foresee(p, decision)
}

func newPlanned(node nodemap.Node) report.Planned {
	return report.Planned{
		Node: node.Name, Host: node.Host, User: node.SSH.User, Wanted: node.Toplevel.String(),
		Actions: []verdict.Action{}, NeedsReboot: []string{}, Warnings: []string{}, LeftOut: node.LeftOut,
	}
}

// planned is the plan of one node.
func (d *deployment) planned(ctx context.Context, unbuilt error, options PlanOptions) report.Planned {
	began := time.Now()
	defer d.release()
	p := newPlanned(d.node)
	p.Elevate = d.elevation()
	p.User, p.Host = d.login()
	if b := d.buildHost(); b != nil {
		p.BuildHost = b.Name
	}
	if ctx.Err() != nil {
		foresee(&p, verdict.Decision{Verdict: verdict.NotStarted, Reason: "the run was interrupted"})
	} else if end := d.fleet.decided(d.node, unbuilt); end != nil {
		end.Cause = d.causeOf(*end)
		foresee(&p, *end)
	} else {
		d.plan(ctx, &p, options)
		if options.Fits != nil {
			d.refuseUnfit(&p, options.Fits(p))
		}
	}
	p.Time, p.Seconds = time.Now(), time.Since(began).Seconds()
	return p
}

// refuseUnfit refuses a node whose record a plan file can't hold. Cutting the record would hide what the apply does.
func (d *deployment) refuseUnfit(p *report.Planned, why error) {
	if why == nil {
		return
	}
	decision := verdict.Decision{Verdict: verdict.Refused, Reason: why.Error()}
	if p.Verdict == verdict.WrongHost {
		decision.Verdict = p.Verdict
	}
	d.overrule(p, decision)
}

// foresee sets how an apply would end.
func foresee(p *report.Planned, decision verdict.Decision) {
	row := decision.Verdict.Row()
	advised := advice.For(advice.Case{Decision: decision})
	p.Verdict, p.Meaning, p.Next, p.Reason = row.Verdict, advised.Meaning, advised.Next, advised.Reason
}

// plan probes the host and lists what the phases that write would do.
func (d *deployment) plan(ctx context.Context, p *report.Planned, options PlanOptions) {
	defer d.close()
	p.Built = built(d.node.Toplevel.String())
	if e := d.fleet.elsewhere[d.node.Name]; e != nil {
		p.Built, p.WantedLabel = true, e.system.Label
	} else if p.Built {
		p.WantedLabel = closure.FileOf(d.node.Toplevel.String(), "nixos-version")
	} else if options.NotBuilt || d.node.BuildsOnHost(d.fleet.Deploy) {
		d.requires = nil
	}
	d.connectAndProbe(ctx)
	if address := d.address(); address != "" {
		p.Host = address
	}
	for _, entered := range []performed{d.early.connected, d.judge(d.early.probed)} {
		p.Warnings = append(p.Warnings, entered.notes...)
		if entered.end != nil {
			foresee(p, *entered.end)
		}
	}
	p.Warnings = append(p.Warnings, d.weakenedPinNote()...)
	if !d.answered || p.Verdict == verdict.WrongHost {
		return
	}
	describePlanned(p, d.host)
	p.NeedsReboot = append(p.NeedsReboot, d.unbooted()...)
	p.WantedSpecialisation = d.variant().Name
	p.Warnings = append(p.Warnings, d.hostWarnings()...)
	if p.Verdict == "" {
		p.Steps = d.foreseen()
		if refused := d.early.asked.end; refused != nil {
			foresee(p, *refused)
		} else if d.upToDate() != "" { // only steps or secrets are due
			foresee(p, verdict.Decision{Verdict: verdict.Unchanged})
			p.RemovedGenerations = d.surplus(d.host.Generation)
			if d.secretsDue() || d.tidyDue() || slices.ContainsFunc(p.Steps, func(s steps.Planned) bool { return s.State == steps.Runs }) {
				foresee(p, verdict.Decision{Verdict: verdict.Updated})
			}
		}
		p.Secrets = d.plannedSecrets()
	}
	if p.Verdict == verdict.Updated && d.secretsDue() {
		p.Actions = []verdict.Action{verdict.ActSecrets}
	}
	if p.Verdict == verdict.Unchanged || p.Verdict == verdict.Updated {
		p.Now.Label, p.NextGeneration = p.WantedLabel, d.host.Generation
		return
	}
	if p.Verdict == "" {
		p.Actions = d.actions()
	}
	if p.Built && (p.Verdict == "" || p.Verdict == verdict.Refused) {
		d.survey(ctx, p)
	}
	if p.Verdict == "" { // a system that is not built gets a new generation
		p.RemovedGenerations = d.surplus(cmp.Or(p.NextGeneration, math.MaxInt))
	}
	if p.Verdict == "" {
		d.planReboot(p)
	}
	if options.DryActivate && p.Verdict == "" && d.activates() {
		d.preview(ctx, p)
	}
}

// actions are what the phases of a deploy would do to the host.
func (d *deployment) actions() []verdict.Action {
	all := []verdict.Action{}
	for _, phase := range d.phases {
		if phase.applies != nil && !phase.applies(d) {
			continue
		}
		// A deploy that has anything to do makes the boot entry, too.
		if phase.action == verdict.ActBootEntry || phase.action == verdict.ActReboot || phase.action != "" && d.needs(phase.action) && !slices.Contains(all, phase.action) {
			all = append(all, phase.action)
		}
	}
	return all
}

// hostWarnings are what an operator should know about the host before a deploy, whatever system is
// wanted.
func (d *deployment) hostWarnings() []string {
	h := d.host
	var all []string
	for _, r := range h.Runs {
		switch r.State {
		case "running":
			all = append(all, fmt.Sprintf("another deploy is under way: run %s, %s of %s", r.ID, r.Name, r.System))
		case "waiting":
			all = append(all, fmt.Sprintf("run %s: %s", r.ID, runState(r)))
		}
	}
	for _, difference := range verdict.Drift(verdict.Differences(h.Running, h.BaseOf(h.Running), h)) {
		switch difference.Kind {
		case verdict.RunsNone, verdict.SwitchUnderWay, verdict.SecretsDiffer: // the plan has its own line for these
		case verdict.BootsAnother:
			if h.Running != "" {
				all = append(all, "the host does not boot what it runs")
			}
		default:
			all = append(all, difference.String())
		}
	}
	return all
}

// survey adds which paths of the closure the host lacks, and how the closure differs from the
// running one. Without an answer the plan still stands, and says what it lacks.
func (d *deployment) survey(ctx context.Context, p *report.Planned) {
	var s closure.Survey
	err := d.retry(ctx, func() (err error) {
		if b := d.buildHost(); b != nil {
			s, err = d.copier().SurveyFrom(ctx, b, d.remote, d.node.Toplevel.String())
		} else {
			s, err = d.copier().Survey(ctx, d.remote, d.node.Toplevel.String())
		}
		return err
	})
	p.Warnings = append(p.Warnings, d.reconnectsNote()...)
	var lost *remote.Error
	var other *otherMachineError
	switch {
	case errors.Is(err, closure.ErrNotBuilt):
		p.Built = false
		return
	case errors.As(err, &other) || errors.As(err, &lost) && p.Verdict == "":
		foresee(p, *d.failure(ctx, err).end)
		p.Actions = []verdict.Action{}
		return
	case err != nil:
		p.Warnings = append(p.Warnings, "could not find out what would change: "+err.Error())
		return
	}
	p.Now.Label = s.Label
	if s.Before != nil {
		changes := packages.Diff(s.Before, s.After)
		p.Packages = &changes
		p.Size = &report.SizeChange{Before: s.BeforeBytes, After: s.AfterBytes}
	}
	p.Copy = &report.ToCopy{
		Paths: len(s.After), Missing: s.Missing, NarBytes: s.MissingBytes,
		CachesAsked: s.CachesAsked, InCaches: s.InCaches, InCachesBytes: s.InCachesBytes, Patches: (*report.Patches)(s.Patches),
	}
	p.Space = &report.Space{StoreFree: s.StoreFree, StoreNeeds: s.MissingBytes, BootFree: s.BootFree, BootNeeds: s.BootNeeds}
	p.NextGeneration = nextGeneration(d.host, s, d.node.Toplevel.String())
	p.Warnings = append(p.Warnings, s.Notes...)
	if s.Refusal != "" && s.Missing > 0 && p.Verdict == "" {
		foresee(p, verdict.Decision{Verdict: verdict.CopyFailed, Reason: s.Refusal})
		p.Actions = []verdict.Action{}
	}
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

// preview adds what the activation would do to units. Only a host that has the system can say so,
// and a plan copies nothing.
func (d *deployment) preview(ctx context.Context, p *report.Planned) {
	if !d.host.Valid {
		p.NoUnits = "the system is not on the host yet, and a plan copies nothing; --goal push brings it there"
		return
	}
	u, err := activate.PreviewOf(ctx, d.remote, d.toRun())
	if err != nil {
		p.NoUnits = err.Error()
		return
	}
	list := func(names []string) []string { return append([]string{}, names...) }
	p.Units = &report.Units{
		Stop: list(u.Stop), Restart: list(u.Restart), Reload: list(u.Reload), Start: list(u.Start), Kept: list(u.Kept),
		Systemd: u.RestartsSystemd,
	}
}

// describePlanned adds the host as probed.
func describePlanned(p *report.Planned, h host.Host) {
	p.Now = &report.PlannedHost{State: h.State, Identity: h.Identity}
}

// built reports whether a toplevel is in the deployer's store.
func built(toplevel string) bool {
	_, err := os.Stat(toplevel)
	return toplevel != "" && err == nil
}
