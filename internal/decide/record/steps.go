package record

import (
	"fmt"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Answers is all that is known of the guards and checks of steps, by the name of the step.
type Answers map[string]steps.Seen

func (e Answers) update(k *job.Known)  { k.Steps = e }
func (Answers) assess(*Record) finding { return finding{} }

// Checked says that the requirements were read before anything was written, unless there is a failure.
type Checked struct{ Failure *cause.Failure }

func (e Checked) assess(r *Record) finding {
	if e.Failure != nil {
		return Failed(e).assess(r)
	}
	return finding{end: r.plan.Unmet()}
}

// Stepped is a step that the deploy has dealt with. Without a failure its end was seen, and its check holds if it has one.
type Stepped struct {
	steps.Taken
	Failure *cause.Failure
	// Yielded says that it did not begin, because another deploy is at work on the host and has the steps now.
	Yielded bool
	// Reconnected says that the connection was lost during its action, and replaced.
	Reconnected bool
}

// Why begins the reason of whatever follows the step.
func (e Stepped) Why() message.Text {
	switch {
	case e.Failure == nil:
		return message.Of(fmt.Sprintf("the step %q succeeded", e.Name))
	case e.Failure.Interrupted:
		return message.Of(fmt.Sprintf("interrupted at the step %q", e.Name))
	}
	return message.Of(fmt.Sprintf("the step %q: ", e.Name), e.Failure)
}

func (e Stepped) assess(r *Record) finding {
	switch step, _ := r.job.Step(e.Name); {
	case e.Failure == nil && e.State == steps.Holds && step.Acts():
		return finding{detail: e.Name + ": check passed, nothing to do" + prefixed(": ", e.Saw)}
	case e.Failure == nil && e.State == steps.Holds:
		return finding{detail: e.Name + ": check passed" + prefixed(": ", e.Saw)}
	case e.Failure == nil:
		return finding{detail: e.Name + ": " + string(e.State) + prefixed(": ", e.Saw)}
	case e.Part == steps.Before && e.Failure.Interrupted:
		return ends(verdict.NotStarted, e.Why())
	case e.staysUnfinished(r):
		return ends(verdict.Unknown, e.Why()).because(cause.StepUnseen)
	case e.Part == steps.Before && e.Yielded:
		return ends(verdict.Locked, e.Why())
	case e.Part == steps.Before:
		return ends(verdict.BeforeFailed, e.Why())
	case r.plan.Policy.StepsFollowBootEntry:
		return e.inRollback(r)
	case r.plan.Trial.On:
		return ends(verdict.AfterFailed, e.Why())
	case r.plan.Reboot.IsDue():
		return ends(verdict.Degraded, e.Why(), "; the host had rebooted into the new system, which it boots by default").because(cause.StepFailed)
	case e.asksForTheWayBack(r, false) && r.plan.OldSystem() == "" && !r.Last().HasOldSecrets() && len(r.Profiles().returnable()) == 0:
		return ends(verdict.AfterFailed, e.Why(), "; not rolled back, because the host had this system before the deploy")
	}
	return ends(verdict.AfterFailed, e.Why())
}

// staysUnfinished reports whether only a lost connection has ended the step, which is no reason to undo anything on the host. A
// host on which nothing has acted yet may return to its pool.
func (e Stepped) staysUnfinished(r *Record) bool {
	changesHost := func(t steps.Taken) bool {
		step, _ := r.job.Step(t.Name)
		return t.Changed && step.Get == nil && !step.OnDeployer()
	}
	hasChangedHost := e.Part == steps.After || changesHost(e.Taken) || slices.ContainsFunc(r.Steps().Taken(), changesHost)
	return e.Failure.Lost && !e.Failure.Interrupted && hasChangedHost
}

// asksForTheWayBack reports whether the step has failed by itself, and its autoRollback applies to a deploy with or
// without an upgrade.
func (e Stepped) asksForTheWayBack(r *Record, upgraded bool) bool {
	step, _ := r.job.Step(e.Name)
	applies := step.GoBack && !(upgraded && step.UnlessUpgraded)
	return applies && e.Part == steps.After && !e.Failure.Interrupted && !e.Failure.Lost && !e.Yielded
}

// Taken are the steps that the deploy has dealt with, in order.
func (r Steps) Taken() []steps.Taken {
	var all []steps.Taken
	for _, entry := range r.sincePreceded() {
		switch e := entry.event.(type) {
		case Stepped:
			if earlier := find(all, e.Name); earlier != nil { // a requirement that was read again
				*earlier = e.Taken
			} else {
				all = append(all, e.Taken)
			}
		case Down:
			taken, _ := e.taken(&r.job)
			all = append(all, taken...)
		case Undone:
			if find(all, e.Step.Name) == nil {
				all = append(all, steps.Taken{Name: e.Step.Name, Module: e.Step.Module, Changed: true})
			}
			if find(all, e.Step.Name).State = steps.Undone; e.Failure != nil {
				find(all, e.Step.Name).State = steps.Left
			}
		}
	}
	return all
}

// MayBeTemporary reports whether a requirement that has passed may be meant to fail after the later steps.
func (r Steps) MayBeTemporary(requirement nodemap.Step) bool {
	var earlier, later []steps.Acted
	side := &earlier
	for _, t := range r.Taken() {
		step, known := r.job.Step(t.Name)
		// A step whose check passed may have acted in a deploy that was cut off.
		acted := t.Changed || slices.Contains(r.Open(), t.Name)
		switch {
		case t.Name == requirement.Name:
			side = &later
		case known && acted && step.Get == nil:
			*side = append(*side, steps.Acted{Step: step, Part: t.Part})
		}
	}
	for _, step := range r.job.Node.Before {
		if slices.Contains(r.Open(), step.Name) { // also those of an earlier deploy, which this one finishes
			earlier = append(earlier, steps.Acted{Step: step, Part: steps.Before})
		}
	}
	return steps.MayBeTemporary(requirement, earlier, later)
}

func find(all []steps.Taken, name string) *steps.Taken {
	if i := slices.IndexFunc(all, func(t steps.Taken) bool { return t.Name == name }); i >= 0 {
		return &all[i]
	}
	return nil
}

// actedSo reports whether the action of a step was begun for which so holds.
func (r Steps) actedSo(so func(steps.Taken, nodemap.Step) bool) bool {
	return slices.ContainsFunc(r.Taken(), func(t steps.Taken) bool {
		step, _ := r.job.Step(t.Name)
		return t.Changed && so(t, step)
	})
}

func (r Steps) acted() bool { return r.actedSo(func(steps.Taken, nodemap.Step) bool { return true }) }

// anyStays reports whether a step has acted on the host and is not undone. One on the deployer counts if it has an
// undo, as one that drains the host does.
func (r Steps) anyStays() bool {
	return r.actedSo(func(t steps.Taken, step nodemap.Step) bool {
		return t.State != steps.Undone && step.Get == nil && (!step.OnDeployer() || !step.Undo.IsZero())
	})
}

// MayLockOut reports whether a step has acted on the host since the last fresh login. It can restart sshd or change the network.
func (r Steps) MayLockOut() bool {
	return r.actedSo(func(t steps.Taken, step nodemap.Step) bool {
		return (t.Part == steps.After || !r.System().HasStarted()) && step.Get == nil && !step.OnDeployer()
	})
}

func (r Steps) yielded() bool {
	e, _ := last[Stepped](r.Record)
	return e.Yielded
}

// Untaken is a step that is due and not done; empty if all are.
func (r Steps) Untaken() string {
	taken := r.Taken()
	for _, step := range slices.Concat(r.plan.Before, r.plan.After) {
		if t := find(taken, step.Name); t == nil || t.State == steps.Failed || t.State == steps.Undone {
			return step.Name
		}
	}
	return ""
}

// Open are the names of steps that are begun and not finished: those of this deploy, and those that the host has noted
// for an earlier one.
func (r Steps) Open() []string {
	open := verdict.StepNames(r.plan.Host.OpenSteps)
	for _, t := range r.Taken() {
		// Nothing is left of a step that only gets a file, or of one during a reboot.
		if step, _ := r.job.Step(t.Name); t.Changed && step.Get == nil && t.Part != steps.DuringReboot && !slices.Contains(open, t.Name) {
			open = append(open, t.Name)
		}
	}
	return open
}

// Watch is the host before the first step of a part, with which the review compares it. No earlier step is judged,
// because a later one may repair what it has broken.
type Watch struct {
	Part steps.Part
	// Since is when the steps began that nothing has judged yet, and Failing are the units that were failed before the part.
	Since   time.Time
	Failing []string
	verdict.Baseline
}

func (Watch) assess(*Record) finding { return finding{} }

// Watching is the last [Watch]; its part is empty if there is none.
func (r Steps) Watching() Watch {
	w, _ := last[Watch](&Record{entries: r.sincePreceded()})
	return w
}

// NewWatch begins a part on a host that is like this now. repaired says that units no longer count as old failures.
func (r Steps) NewWatch(part steps.Part, now host.Host, at time.Time) (w Watch, repaired bool) {
	w, probe, old := r.Watching(), r.plan.Host, now.FailedUnits
	switch {
	case w.Part != "":
		old = w.Failed
	case len(probe.OpenSteps) > 0:
		old = verdict.BaselineOf(probe, verdict.Notes{Steps: true}).Failed
	}
	if r.System().HasStarted() {
		w.Since, w.BootID = at, now.BootID
	} else if w.Part == "" {
		w.Since, w.BootID = at, probe.BootID
	}
	w.Part, w.Failing, w.Failed = part, now.FailedUnits, verdict.StillFailed(old, now)
	return w, len(w.Failed) != len(old)
}

// reviewDue reports whether steps have acted or taken time since the host was last judged.
func (r Steps) reviewDue() bool {
	part := r.Watching().Part
	haveActed := len(r.Open()) > 0 || (r.acted() && part != "")
	haveTakenTime := part == steps.After && r.plan.Work != steps.Nothing
	return !r.has(reviewed) && (haveActed || haveTakenTime)
}

// AllSucceeded begins the reason of whatever follows the last step.
const AllSucceeded = "all steps succeeded"

// Reviewed says that the last reading is that of a steady host after its last step, unless there is a failure.
type Reviewed struct{ Failure *cause.Failure }

func (e Reviewed) assess(r *Record) finding {
	switch why := e.Failure; {
	case why != nil && why.Interrupted:
		return ends(verdict.Unknown, "interrupted before deploy-ssh could check the host after the steps")
	case why != nil:
		return ends(verdict.Unknown, AllSucceeded+"; ", why.Text, "; the host ran the new system when it was last seen")
	}
	p, w, now := r.plan, r.Steps().Watching(), r.Last()
	late := r.System().lateUnits()
	f := finding{notes: message.Each(verdict.Repaired(w.Failing, now, late)...), marks: reviewed}
	harm := verdict.DuringSteps(w.Baseline, now, late, r.System().blame())
	if harm == nil || f.accepts(r, *harm) {
		return f
	}
	if len(harm.Units) > 0 && len(p.Host.OpenSteps) > 0 {
		f.note("an earlier deploy left steps unfinished, so every unit that has failed since then counts")
	}
	if boots, _ := now.Boots(p.ToBoot()); boots && !p.Node.NoSystem {
		harm.Reason = message.Of(harm.Reason, "; the host boots this system")
	}
	f.end, f.marks = harm, harmed
	return f
}

// Unwell says why a health check fails on a host that was up to date. It fails the result, but is no end: the deploy has not
// caused it, so nothing is rolled back, and the host remembers no failure.
type Unwell message.Text

func (Unwell) assess(*Record) finding { return finding{} }

// IsOnlyUnwell reports whether the node has failed only by a health check of a host that was up to date, or by stranded services.
// That holds back no other node, which may bring the fix.
func (r Outcome) IsOnlyUnwell() bool {
	isIdle := r.plan.Work == steps.Nothing && r.plan.Policy.BringsSystem && !r.touched()
	hasFailedAsStep := isIdle && r.End().Verdict == verdict.AfterFailed && r.checkFailed()
	return hasFailedAsStep || (r.End().Verdict.Good() && happened[Unwell](r.Record)) || r.Stranded().Failure() != nil
}

// AfterSteps names the test login that follows steps on the host.
const AfterSteps = "the steps"

// LockOutUndos are the steps to undo if that login fails on a host that can have no guard, the last one first. The new system may
// need what the steps in `before` have done, so those count only if the deploy has changed nothing else.
func (r Steps) LockOutUndos() (due []nodemap.Step) {
	if r.plan.CanHaveGuard() {
		return nil
	}
	for _, t := range slices.Backward(r.Taken()) {
		step, _ := r.job.Step(t.Name)
		canUndo := t.Changed && t.State != steps.Undone && step.HasUndoOnHost()
		if canUndo && (t.Part == steps.After || r.plan.Work == steps.Nothing) && r.plan.Settings.ConfirmTime() > 0 {
			due = append(due, step)
		}
	}
	return due
}

func (r Steps) drains(name string) bool {
	step, _ := r.job.Step(name)
	return step.Drains()
}

// Draining are the steps that keep the host drained after the cleanup, whichever deploy has begun them.
func (r Steps) Draining() []string {
	return slices.DeleteFunc(r.Unfinished(), func(name string) bool {
		return !r.drains(name) || happened[StepsForgotten](r.Record) || slices.Contains(r.Undone(), name)
	})
}

// StillToDrain are the steps that may drain the host later in this deploy. There are none once it is drained, because only
// finishing the deploy returns it to its pool.
func (r Steps) StillToDrain() (names []string) {
	for _, p := range r.plan.Foreseen() {
		if t := find(r.Taken(), p.Name); t != nil && t.Changed && r.drains(p.Name) {
			return nil
		} else if t == nil && r.drains(p.Name) && (p.State == steps.Runs || p.State == steps.Later) {
			names = append(names, p.Name)
		}
	}
	return names
}
