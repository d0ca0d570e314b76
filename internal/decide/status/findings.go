package status

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/secrets"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file tells a broken host from one that only needs a deploy or a reboot.

// deployUnderWay stands for the steps and secrets that a deploy has not finished yet.
const deployUnderWay = "a deploy is under way"

// describe fills in the host as probed, and how it differs from what is wanted.
func (r Readings) describe(s *report.Status) {
	p, h := r.Plan, r.Plan.Host
	s.Host, s.Condition = h, report.Fine
	s.BrokenUnits = p.Assessment.Failed
	if !p.Assessment.RebootHelps {
		s.RebootPending = []string{}
	}
	for _, run := range h.Runs {
		if run.State == "confirmed" {
			continue // a way back that was not needed is no news
		}
		s.Runs = append(s.Runs, fmt.Sprintf("%s %s: %s", run.ID, run.Name, run.Describe()))
		// Their names begin with the time, so the last one of the list is the last run.
		s.LastRun = &run
	}
	runs, boots := h.Running, h.BaseOf(h.Running) // without an evaluation any base will do
	if s.Wanted != "" {
		v := verdict.Choose(verdict.Wish{Base: s.Wanted, Offered: h.SpecialisationsOfWanted(s.Wanted), Asked: p.Settings.Specialisation}, h)
		if runs, boots, s.WantedSpecialisation = v.System, s.Wanted, v.Name; v.Missing != nil {
			s.Notes = append(s.Notes, v.Missing.Error())
		}
	}
	differences := verdict.Drift(verdict.Differences(runs, boots, h))
	for _, difference := range differences {
		switch {
		case difference.Kind == verdict.SecretsDiffer: // each of them is named
		case (difference.Kind == verdict.StepsOpen || difference.Kind == verdict.SecretsOpen) && holder(p) != nil:
			if !slices.Contains(s.Drift, deployUnderWay) {
				s.Drift = append(s.Drift, deployUnderWay)
			}
		default:
			s.Drift = append(s.Drift, difference.String())
		}
	}
	findDeploy(s, p)
	if h.Freeze != nil {
		s.Find(report.Fine, h.Freeze.String())
	}
	r.findFailedUnits(s)
	r.findLastDeploy(s)
	findUnits(s, p.Assessment)
	if holder(p) == nil { // nobody is known to be at these steps; a switch can outlive the deployer that would finish them
		findNamed(s, faultIn(s), "unfinished steps: ", verdict.StepNames(s.UnfinishedSteps()))
	}
	findStops(s)
	findUndos(s)
	r.findFailure(s)
	r.findBoot(s)
	findSystem(s, p.Assessment, differences)
	findProfiles(s, p)
	r.findLackedCommits(s)
	if h.LacksSecrets() && h.Running == runs && len(s.BrokenUnits) == 0 { // another system may not have had any
		s.Notes = append(s.Notes, "the host has none of its secrets, as after a reboot; deploy-ssh secrets places them without a deploy")
	}
	if names := secrets.Undeclared(p.Node, h.Needs.Missing); len(names) > 0 && !p.NoSecrets {
		why := secrets.Lacking(names)
		s.Drift = append(s.Drift, why)
		findFault(s, why)
	}
}

// holder is the deploy that is changing the host; nil if there is none, or if its process has ended.
func holder(p *job.Plan) *host.Hold {
	if p.Orphaned {
		return nil
	}
	return p.Host.Hold
}

// faultIn is the condition for a fault. In the middle of a deploy, it doesn't make a host broken yet.
func faultIn(s *report.Status) report.Condition {
	if s.Condition == report.Deploying {
		return report.Deploying
	}
	return report.Broken
}

func findFault(s *report.Status, text string) { s.Find(faultIn(s), text) }

// findLogged adds a fault of the last switch, with the end of its log.
func (r Readings) findLogged(s *report.Status, text string) {
	s.Add(report.Finding{Condition: faultIn(s), Text: text, Quote: strings.Join(r.Trouble.Log.Lines, "\n")})
}

// findDeploy adds the deploy that is under way. It must come before all other findings.
func findDeploy(s *report.Status, p *job.Plan) {
	switch hold := holder(p); {
	case hold != nil:
		s.Find(report.Deploying, host.Hold{Run: hold.Run, Deployer: hold.Deployer}.String()+" is under way") // its time would not fit
	case verdict.UnderWay(p.Host):
		s.Find(report.Deploying, verdict.Difference{Kind: verdict.SwitchUnderWay}.String())
		if s.LastRun != nil && s.LastRun.State == "waiting" {
			s.Find(report.Deploying, "will roll back"+whenTimerFires(p.Host)+" unless you apply again")
		}
	case len(p.Host.Guards) > 0:
		s.Find(report.Deploying, "an unfinished deploy is still guarded; apply again")
	}
}

// findUndos adds what the guard has undone. Its steps stay due, and so the host has drifted.
func findUndos(s *report.Status) {
	findNamed(s, report.Drifted, "steps undone by the guard: ", verdict.StepNames(s.UndoneSteps()))
	if s.LastRescue().HasUndos() {
		s.Notes = append(s.Notes, s.RescueNote().Whole())
	}
}

func whenTimerFires(h host.Host) string {
	left := time.Duration(h.TimerLeft) * time.Second
	switch {
	case left == 0:
		return ""
	case h.Switching():
		return fmt.Sprintf(" %v after the switch ends,", left)
	}
	return fmt.Sprintf(" in about %v,", left)
}

// findUnits adds the damage to units that have not failed, and the failures that don't count.
func findUnits(s *report.Status, a verdict.Assessment) {
	for _, reason := range a.Damage.Reasons() {
		findFault(s, reason)
	}
	if len(a.LostGuests) > 0 {
		findFault(s, verdict.StillLost(a.LostGuests))
	}
	if len(a.LoopingGuests) > 0 {
		s.Find(report.Restarting, "containers keep restarting: "+guests.List(a.LoopingGuests))
	}
	if s.UnitsUnread != "" {
		findFault(s, "can't list its units")
	}
	findNamed(s, report.Unchecked, "can't list the units inside ", s.Units.UnreadContainers())
	findNamed(s, report.Fine, "failed, but ignored: ", a.Ignored)
	findNamed(s, report.Fine, "failed, but the host has its addresses and routes: ", a.Excused)
	if len(a.Transient) > 0 { // a port scan can leave hundreds
		s.Find(report.Fine, "failed, but transient: "+report.Some(a.Transient))
	}
}

// findFailure adds how the last deploy has ended, unless the units or the boot entry tell that.
func (r Readings) findFailure(s *report.Status) {
	a := r.Plan.Assessment
	isUnproven := verdict.Unproven(s.Host)
	lacksEntry := a.Boots != s.BaseOf(s.Running)
	isOpen := a.Failure != nil && (isUnproven || lacksEntry) && !a.EntryFailed
	namesCheck := a.Failure != nil && slices.ContainsFunc(drift.Differing(r.Beside), func(item drift.Item) bool { return item.ClosedBy == "" && item.Step == a.Failure.Step })
	namesUnits := a.StillFails && (a.Failure == nil || len(a.Failure.Units) > 0)
	namesGuests := len(a.LostGuests) > 0 && a.Failure != nil && verdict.Verdict(a.Failure.Verdict) == verdict.Degraded && len(a.Failure.Units) == 0
	switch {
	case s.Condition == report.Deploying, namesUnits, namesCheck, namesGuests:
	case a.RolledBack && isUnproven:
		s.Find(report.Drifted, "rolled back; the next deploy finishes its steps")
	case isOpen && len(r.repaired()) > 0:
		findNamed(s, report.Broken, "unfinished deploy, but working again: ", r.repaired())
	case isOpen:
		r.findLogged(s, a.DescribeFailure(a.Failure))
	case isUnproven && a.LeftBehind != nil: // so it had a verdict
		findFault(s, "the last deploy has not succeeded")
	case isUnproven:
		findFault(s, "the last deploy did not finish")
	}
	if f := a.LeftBehind; f != nil && !a.EntryFailed && (s.Wanted == f.System || s.Wanted == "" || isUnproven) {
		s.Find(report.Fine, a.DescribeFailure(f)+", and the host has left that system")
	}
}

// findBoot adds a failed boot entry, or a default that the host has left for a good reason and to which a reboot would return.
func (r Readings) findBoot(s *report.Status) {
	a := r.Plan.Assessment
	switch fate := a.RejectedDefault; {
	case a.EntryFailed && s.Failure != nil && cause.Stored(s.Failure.Cause) == cause.LoaderLacksRoom:
		findFault(s, "the last boot loader update failed, because /boot is full")
	case a.EntryFailed:
		r.findLogged(s, "the last boot loader update failed")
	case fate == verdict.FateNotBooted:
		findFault(s, fmt.Sprintf("booted an older system instead of its default, generation %d", s.Generation))
	case fate != "":
		findFault(s, fmt.Sprintf("a reboot starts generation %d, which %s", s.Generation, fate.Predicate()))
	}
}

// findSystem adds how the host differs from the systems that it should run and boot.
func findSystem(s *report.Status, a verdict.Assessment, differences []verdict.Difference) {
	has := func(kind verdict.Kind) bool {
		return slices.ContainsFunc(differences, func(d verdict.Difference) bool { return d.Kind == kind })
	}
	runsOther, bootsOther := has(verdict.RunsAnother), has(verdict.BootsAnother)
	namesDefault := a.RejectedDefault != "" && !a.EntryFailed && a.Boots == s.Profile // see findBoot
	switch {
	case s.Condition == report.Deploying: // all of this is what a deploy looks like half-way
		return
	case runsOther && s.BaseOf(s.Running) == s.Wanted:
		s.Find(report.Outdated, cmp.Or(s.ShouldRun(), "runs another system"))
	case runsOther && !bootsOther && a.RebootHelps && s.WantedSpecialisation == "":
		s.Find(report.AwaitsReboot, "the new system starts at the next boot")
	case runsOther:
		s.Find(report.Outdated, "runs "+cmp.Or(s.Provenance(), "another system"))
	case bootsOther && !has(verdict.RunsNone) && a.Boots == s.Running && s.Profile != s.BaseOf(s.Running):
		s.Find(report.Drifted, "the system profile has another system")
	case bootsOther && !has(verdict.RunsNone) && !namesDefault:
		s.Find(report.Drifted, "a reboot starts "+s.NameOf(a.Boots))
	}
	if run := s.LastRun; runsOther && foundLocked(run) && run.System == s.Wanted && !verdict.Unproven(s.Host) {
		s.Find(report.Fine, "the last deploy found the host locked, and activated nothing")
	}
	if override := verdict.BootOverride(s.Host); override != "" && bootsOther {
		s.Notes = append(s.Notes, override)
	}
	wentBack := s.LastRun.GoesBack() && s.LastRun.State == "ended" && s.LastRun.System == s.Running
	if wentBack && a.LeftBehind == nil && !s.LastRescue().HasUndos() { // findUndos tells of those
		s.Notes = append(s.Notes, "the host rolled back to its old system, because no login confirmed the last deploy")
	}
	for _, d := range differences {
		if d.Kind == verdict.BootActivationFailed || d.Kind == verdict.SecretsUndecrypted {
			findFault(s, d.String())
		} else if !slices.Contains([]verdict.Kind{verdict.RunsAnother, verdict.BootsAnother, verdict.SwitchUnderWay, verdict.StepsOpen, verdict.SecretsDiffer,
			verdict.StepsUndone, verdict.ActivationUnproven, verdict.LoaderFailed}, d.Kind) {
			findFault(s, verdict.Difference{Kind: d.Kind}.String())
		}
	}
	findNamed(s, report.AwaitsReboot, "new ", s.RebootPending)
	if s.Specialisation != "" && !runsOther {
		s.Find(report.Fine, "runs the specialisation \""+s.Specialisation+"\"")
	}
}

// foundLocked reports whether an activation has given up waiting for a lock; see switching/turn.sh.
func foundLocked(run *host.Run) bool {
	return run != nil && run.Name == host.Activating && run.ExitStatus == "75"
}

// findBeside adds the steps and secrets that differ. What no apply mends is a fault.
func (r Readings) findBeside(s *report.Status) {
	var differ []string
	for _, item := range drift.Differing(s.Beside) {
		switch {
		case r.isUndeployed(item):
			s.Find(report.Outdated, "check not deployed yet: "+item.Step)
		case item.State == drift.Unread && item.Step != "":
			s.Add(report.Finding{Condition: faultIn(s), Text: "can't check: " + item.Step, Quote: item.Saw})
		case item.ClosedBy == "":
			s.Add(report.Finding{Condition: faultIn(s), Text: "check fails: " + item.Step, Quote: whatCheckSaw(item)})
		case len(s.BrokenUnits) > 0 && slices.Contains(r.lostSecrets(), item.Secret): // named as the cause
		case item.Secret != "":
			differ = append(differ, "secret "+item.Secret)
		default:
			differ = append(differ, cmp.Or(item.File, item.Step))
		}
	}
	findNamed(s, report.Drifted, "out of date: ", differ)
}

// findProfiles adds how the profiles differ from what is wanted or, without an evaluation, from what their links lead to.
func findProfiles(s *report.Status, p *job.Plan) {
	for _, want := range p.Profiles() {
		has, name := p.Host.ProfileNamed(want.Name), "the profile "+want.Name
		wanted := cmp.Or(want.Package.String(), has.Package)
		if !want.Package.IsZero() {
			s.WantedProfiles = append(s.WantedProfiles, report.WantedProfile{Name: want.Name, Package: wanted})
		}
		difference := verdict.CompareProfile(want.Kind, wanted, has)
		if difference.Exists() {
			s.Drift = append(s.Drift, name+" "+difference.String())
		}
		has.OtherScript = false // that is no fault
		switch own := verdict.CompareProfile(want.Kind, has.Package, has); {
		case has.Run.Busy():
			s.Find(report.Deploying, want.Name+" is being activated")
		case has.Unread != "" || has.Unproven() || (own.Exists() && has.Package != "" && has.Has(wanted)):
			findFault(s, want.Name+" "+own.String())
		case difference.Exists():
			s.Find(report.Outdated, want.Name+" "+difference.String())
		case p.Node.NoSystem && has.Specialisation != "":
			s.Find(report.Fine, fmt.Sprintf("%s: generation %d, specialisation %s", want.Name, has.Generation, has.Specialisation))
		case p.Node.NoSystem:
			s.Find(report.Fine, fmt.Sprintf("%s: generation %d", want.Name, has.Generation))
		}
	}
}

func whatCheckSaw(item drift.Item) string {
	if len(item.Changes) > 0 {
		return item.String()
	}
	return item.Saw
}
