package job

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Describe fills in the record of the verb plan, as far as it needs no survey of the closure. goesOn says that nothing
// has ended the node.
func (p *Plan) Describe(out *report.Planned, goesOn bool) {
	out.Now = &report.PlannedHost{State: p.Host.State, Identity: p.Host.Identity}
	out.NeedsReboot = append(out.NeedsReboot, unbooted(p.Host, p.System)...)
	out.SameBootParts = p.Host.Running == p.ToRun()
	out.WantedSpecialisation = p.Variant.Name
	if p.InstallBootloader && goesOn {
		out.Warnings = out.Warnings.Add("the boot loader itself would be installed anew")
	}
	out.Warnings = out.Warnings.Add(warnings(p.Host, p.Assessment)...)
	out.Warnings = out.Warnings.Add(p.Upgrades.BackupWarnings()...)
	out.BootEntryUnreadable = slices.ContainsFunc(verdict.Differences(p.ToRun(), p.ToBoot(), p.Host), func(d verdict.Difference) bool {
		return d.Kind == verdict.EntryUnreadable
	})
	if goesOn {
		out.Steps, out.Secrets, out.GoesBack = p.Foreseen(), p.Secrets.Changes, p.wayBack()
	}
}

// DescribeReboot adds why the host reboots, and the steps meanwhile.
func (p *Plan) DescribeReboot(out *report.Planned) {
	out.Reboot = p.Reboot.Reason()
	switch {
	case p.Reboot.IsDue():
		out.TrialBoot = p.Trial.Describe(p.At)
		for _, step := range p.DuringReboot() {
			out.DuringReboot = append(out.DuringReboot, steps.Planned{Name: step.Name, Part: steps.DuringReboot, State: steps.Runs, Why: step.Why, Command: steps.DescribeAction(step)})
		}
	case p.RebootMode != nodemap.RebootNever && !out.Built && p.Host.Running != p.ToRun():
		out.Warnings = out.Warnings.Add("the host may reboot: that is not known until the system is built")
	}
}

// warnings are what an operator should know about a host before a deploy, whatever system is wanted.
func warnings(h host.Host, a verdict.Assessment) []string {
	all := upgrades.Downgraded(a)
	if a.Failure != nil {
		all = append(all, a.DescribeFailure(a.Failure))
	}
	if len(a.LostGuests) > 0 {
		all = append(all, verdict.StillLost(a.LostGuests))
	}
	if h.Hold != nil {
		all = append(all, "the host is "+h.Held())
	}
	for _, r := range h.Runs {
		switch r.State {
		case "running":
			all = append(all, fmt.Sprintf("another deploy is under way: run %s, %s of %s", r.ID, r.Name, r.System))
		case "waiting":
			all = append(all, fmt.Sprintf("run %s: %s", r.ID, r.Describe()))
		}
	}
	for _, difference := range verdict.Drift(verdict.Differences(h.Running, h.BaseOf(h.Running), h)) {
		switch difference.Kind {
		case verdict.RunsNone, verdict.SwitchUnderWay, verdict.SecretsDiffer: // the plan has its own line for these
		case verdict.ActivationUnproven:
			if a.Failure == nil {
				all = append(all, difference.String())
			}
		case verdict.BootsAnother:
			if h.Running != "" {
				all = append(all, cmp.Or(verdict.BootOverride(h), "the host boots a different system than it runs"))
			}
		default:
			all = append(all, difference.String())
		}
	}
	return all
}

// movedSincePlan says how the host has changed since the applied plan was made; empty if it hasn't, or if no plan is applied.
func (p *Plan) movedSincePlan() message.Text {
	if p.Planned == nil {
		return nil
	}
	planned, ok := p.Planned[p.Node.Name]
	switch moved := p.Secrets.MovedSince(planned.Secrets); {
	case !ok:
		return message.Of("the node is not in the plan")
	case planned.Now == nil:
		return message.Of("the plan has not seen this host: "+string(planned.Verdict), planned.Reason.After(": "))
	case len(moved) > 0:
		return message.Of(moved.String())
	case p.Rollback != nil && p.Destination.System != planned.Wanted:
		return message.Of(fmt.Sprintf("it would roll back to %s (in the plan: %s)", cmp.Or(p.Destination.System, "no generation"), planned.Wanted))
	case len(planned.Profiles) == 1 && p.Rollbacks.HasOtherTarget(planned.Profiles[0].Name, planned.Profiles[0].Wanted):
		return message.Of("its profile " + planned.Profiles[0].Name + " would roll back to another generation than in the plan")
	case planned.TrialBoot != nil && planned.TrialBoot.Protection == report.TrialFull && p.Trial.Obstacle.Exists():
		return message.Of("the plan has a trial boot, but now " + p.Trial.Note())
	// A host that is as wanted by now stays as it is, whoever changed it. So a plan that was applied
	// in part can be applied again. It must be the same machine.
	case p.IsUpToDate && (p.End == nil || p.End.Verdict.Good()) && planned.Now.MachineID == p.Host.MachineID:
		return nil
	}
	then := host.Host{State: planned.Now.State, Identity: planned.Now.Identity}
	// An interrupted deploy of the same system has finished its switch since the plan, and the host will roll back unless we go on.
	awaitsLogin := func(r host.Run) bool { return r.State == "waiting" && r.System == then.Running }
	if p.Host.Running == p.ToRun() && slices.ContainsFunc(p.Host.Runs, awaitsLogin) {
		then.Running = p.Host.Running
	}
	return message.Of(verdict.Moved(then, p.Host))
}
