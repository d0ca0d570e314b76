package fleet

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// question is the script that probes a host for a deploy. In a rollback the host itself finds the
// generation.
func (f *Fleet) question(node nodemap.Node) string {
	if f.Rollback != nil {
		return probe.ObserveEarlier(f.Rollback.target(node.Name))
	}
	if f.Deploy.Over(node.Deploy).KeptNewest() > 0 {
		return probe.ObserveAll(node.Toplevel.String())
	}
	return probe.Observe(node.Toplevel.String())
}

// judge decides by the probe whether the host needs the deploy and accepts it. Results of other
// phases pass unchanged.
func (d *deployment) judge(p performed) performed {
	if p.name != report.Probe || p.end != nil {
		return p
	}
	s := d.judgeHost()
	if why := d.movedSincePlan(s); why != "" {
		s = end(verdict.Stale, why)
	}
	p.detail, p.end = s.detail, s.end
	p.notes = append(p.notes, s.notes...)
	return p
}

func (d *deployment) judgeHost() outcome {
	host := d.host
	usable := host
	if d.fleet.Goal == GoalPush {
		usable.UID = 0 // a trusted user may push
	}
	if why := verdict.Obstacle(usable); why != "" {
		return end(verdict.Unusable, why)
	}
	if d.fleet.Rollback != nil {
		switch to := d.fleet.Rollback.target(d.node.Name); {
		case host.Chosen == "" && to > 0:
			return end(verdict.Refused, fmt.Sprintf("the host has no generation %d (deploy-ssh status --verbose lists its generations)", to))
		case host.Chosen == "":
			return end(verdict.Refused, "the host has no earlier generation to go back to")
		case !host.Valid:
			return end(verdict.Refused, fmt.Sprintf("the host's store lacks a part of generation %d, %s, or gave no answer", host.ChosenGeneration, host.Chosen))
		}
		chosen, err := storepath.Parse(host.Chosen)
		if err != nil {
			return end(verdict.Refused, fmt.Sprintf("generation %d of the host: %v", host.ChosenGeneration, err))
		}
		d.node.Toplevel = chosen
	}
	if d.fleet.Goal == GoalSecrets {
		return d.judgeSecrets()
	}
	notes := d.wentBackNote()
	if pending := pendingReturn(host); pending != "" && !d.activates() { // only an activation confirms
		notes = append(notes, strings.TrimPrefix(pending, "; "))
	}
	guarded := d.guard()
	if notes = append(notes, guarded.notes...); guarded.end != nil {
		return outcome{notes: notes, end: guarded.end}
	}
	if s := d.incompatible(); s.end != nil {
		s.notes = notes
		return s
	}
	notes = slices.Concat(notes, d.renamingNote(), d.variantNotes())
	detail := d.upToDate()
	if len(host.FailedUnits) > 0 && (detail != "" || !d.needs(verdict.ActActivate)) { // an activation names them itself
		what := "failed units: "
		if d.secretsDue() || detail == "" { // secrets and steps may repair them
			what = "failed before this deploy: "
		}
		notes = append(notes, what+strings.Join(host.FailedUnits, ", "))
	}
	if detail == "" && host.Wrapped && d.boots() && d.fleet.Rollback == nil {
		notes = append(notes, "deploy-rs can't roll back to a system that deploy-ssh has deployed; if you return to deploy-rs, let it first deploy that same system")
	}
	if detail == "" {
		return outcome{detail: d.describeDifference(), notes: notes}
	}
	d.after = d.before()
	if len(host.Restarting) > 0 {
		notes = append(notes, host.Restarts())
	}
	notes = append(notes, d.rebootNote(host)...)
	if d.secretsDue() {
		return outcome{detail: detail + ", but " + d.secretsDetail(), notes: notes}
	}
	if !d.idleSteps() || d.fleet.InstallBootloader || d.tidyDue() {
		return outcome{detail: detail, notes: notes}
	}
	s := end(verdict.Unchanged, "")
	s.detail, s.notes = detail, notes
	return s
}

// renamingNote warns that the wanted system gives the host another name.
func (d *deployment) renamingNote() []string {
	if note := verdict.Renaming(d.host, d.wanted.HostName); note != "" {
		return []string{note}
	}
	return nil
}

// wentBackNote reports that the host returned to its old system because nobody confirmed a new one.
// The deployer of that run may have been gone by then. After a later activation it is no news.
func (d *deployment) wentBackNote() []string {
	for _, r := range slices.Backward(d.host.Runs) {
		if r.Name != string(activate.Test) {
			continue
		}
		if back := d.host.WayBack(r.ID); back.GoesBack() && back.State == "ended" && back.System == d.host.Running && r.System != d.host.Running {
			return []string{"no login confirmed an earlier deploy (run " + r.ID + "), so the host went back by itself"}
		}
		break
	}
	return nil
}

// incompatible ends the deploy if we know that the host can't take the wanted system.
func (d *deployment) incompatible() outcome {
	host := d.host
	if why := d.variant().Refusal; why != "" {
		return end(verdict.Refused, why).because(cause.Cause{Kind: cause.NoSpecialisation})
	}
	if !host.CanRun(d.wanted.Platform) {
		return end(verdict.Refused, fmt.Sprintf("the system is for %s, the host is %s", d.wanted.Platform, host.Machine))
	}
	if s := d.unmetNeeds(); s.end != nil {
		return s
	}
	if why := d.unresumable(); why != "" {
		return end(verdict.Refused, why)
	}
	why := d.refusal()
	if why == "" || !d.activates() {
		return outcome{}
	}
	return end(verdict.Refused, why).because(cause.Cause{Kind: cause.NeedsReboot})
}

// differences are the ways in which the host differs from what is wanted.
func (d *deployment) differences() []verdict.Difference {
	return verdict.Differences(d.toRun(), d.node.Toplevel.String(), d.host)
}

// needs reports whether the host needs this action to become as wanted.
func (d *deployment) needs(action verdict.Action) bool { return verdict.Need(action, d.differences()) }

// upToDate says in which way the host is as wanted already. It is empty if the host isn't, if that
// can't be proved, or if a switch under way may change it.
func (d *deployment) upToDate() string {
	runs, boots := !d.needs(verdict.ActActivate), !d.needs(verdict.ActBootEntry)
	switch {
	case d.fleet.Goal == GoalSecrets:
		return "keeps its system"
	case d.needs(verdict.ActCopy) || d.needs(verdict.ActSteps) || verdict.UnderWay(d.host) || d.reboots():
		return ""
	case d.fleet.Goal == GoalTest && runs:
		return "already runs the wanted system"
	case d.fleet.Goal == GoalBoot && boots:
		return fmt.Sprintf("generation %d already boots", d.host.Generation)
	case d.fleet.Goal == GoalSwitch && runs && boots && d.variant().Name != "":
		return fmt.Sprintf("generation %d already boots, and its specialisation %q runs", d.host.Generation, d.variant().Name)
	case d.fleet.Goal == GoalSwitch && runs && boots:
		return fmt.Sprintf("generation %d already runs and boots", d.host.Generation)
	}
	return ""
}

// describeDifference says how the host differs from what is wanted.
func (d *deployment) describeDifference() string {
	differences := d.differences()
	if len(differences) == 0 && d.reboots() {
		return "already runs the wanted system, but waits for a reboot"
	}
	if len(differences) == 0 {
		return "already runs and boots the wanted system"
	}
	switch first := differences[0]; first.Kind {
	case verdict.RunsNone:
		return first.String()
	case verdict.RunsAnother:
		if d.host.Specialisation != "" && d.host.Base == d.host.Profile {
			return fmt.Sprintf("runs the specialisation %q of generation %d", d.host.Specialisation, d.host.Generation)
		}
		// An activation that failed leaves a host running a system of no generation.
		if d.host.Running != d.host.Profile {
			return fmt.Sprintf("runs %s, and generation %d is another system", d.host.Running, d.host.Generation)
		}
		return fmt.Sprintf("runs %s, generation %d", d.host.Running, d.host.Generation)
	default:
		return "already runs the wanted system, but " + first.String()
	}
}

func (d *deployment) rebootNote(h host.Host) []string {
	if len(h.NeedsReboot) == 0 || d.reboots() {
		return nil
	}
	note := "reboot advised: the new " + strings.Join(h.NeedsReboot, ", ") + " will run only then"
	if !d.isHere() {
		note += " (--reboot=needed)"
	}
	return []string{note}
}
