package fleet

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// concludeSteps undoes the steps if the host is on its old system, and has the host forget them if all are done. ended is
// the verdict of the phases: later doubts about secrets don't make the steps unfinished.
func (d *deployment) concludeSteps(ctx context.Context, ended verdict.Verdict, decision verdict.Decision) verdict.Decision {
	open := d.open()
	if len(open) == 0 || !d.answered {
		return decision
	}
	last := ""
	if d.after != nil {
		last = d.after.Running
	}
	switch {
	case d.complete(ended, last) && d.reviewDue():
		decision.Notes = append(decision.Notes, "the steps ran, but stay open until a deploy sees the host work after them: "+quoted(open))
		return decision
	case d.complete(ended, last):
		return d.forget(ctx, decision, open)
	case d.stepping.ceded: // an undo would bring a host back that the other deploy has taken out
	case (d.worked() || decision.Verdict == verdict.WentBack) && steps.Reverts(decision.Verdict, d.toRun(), d.host.Running, last, len(d.host.OpenSteps) > 0):
		back := d.back(decision.Verdict)
		if why := back.Unfit(); why != "" {
			decision.Notes = append(decision.Notes, "no step was undone, because services may be down: "+why)
			break
		}
		d.askGuards(ctx)
		return d.undo(ctx, decision, back, open, d.owed(last))
	case decision.Verdict == verdict.Degraded && len(d.host.OpenSteps) > 0 && len(d.due(steps.After)) > 0 && d.reviewing.part != steps.After:
		decision.Notes = append(decision.Notes, "this deploy ended ahead of the steps in after; if they repair these units, add --accept-degraded")
	}
	return d.leave(decision, open)
}

// back describes a host that runs its old system after this deploy has failed.
func (d *deployment) back(end verdict.Verdict) steps.Back {
	back := steps.Back{End: end, Before: d.host, Last: d.lastSeen(), LostSecrets: d.lostSecrets(), Unrestored: d.placing.unrestored}
	for _, s := range d.node.Secrets {
		back.Units = append(back.Units, s.Restart...)
	}
	for _, u := range d.placing.broken {
		back.Units = append(back.Units, u.Name)
		if u.After == "inactive" {
			back.Unstarted = append(back.Unstarted, u.Name)
		}
	}
	back.Units = slices.DeleteFunc(back.Units, d.node.Ignores)
	return back
}

// keepsOut says why the host must not return to its pool now; see [steps.Back.Unhealthy]. Steps and undos can break or repair
// units, so it updates back. Without a connection or an answer, the last reading counts.
func (d *deployment) keepsOut(ctx context.Context, back *steps.Back) string {
	if len(back.Units) > 0 && d.remote != nil && d.remote.Alive() {
		if now, err := d.readSteady(ctx, cmp.Or(back.Last.Running, d.host.Running)); err == nil && now.UnitsUnread == "" {
			back.Last = now
		}
	}
	return back.Unhealthy()
}

// owed are the steps that the deploy of the running system has left open. Nobody has found that system healthy, so the
// failure of another one must not put the host back into its pool, or forget them. Steps that only the host vouches for stay, too.
func (d *deployment) owed(last string) []host.OpenStep {
	running := cmp.Or(last, d.host.Running)
	var owed []host.OpenStep
	for _, step := range d.host.OpenSteps {
		ofRunning := step.Run != "" && (step.System == running || step.System == d.host.BaseOf(running))
		if !ofRunning && !d.barred(step.Name) {
			continue
		}
		if slices.ContainsFunc(d.stepping.taken, func(t steps.Taken) bool { return t.Name == step.Name && t.Changed }) {
			step.Part = host.Again
		}
		owed = append(owed, step)
	}
	return owed
}

// barred reports whether a guard on the deployer keeps this node from a step with an undo. A host can invent an open step,
// and the undo would run a command or give it a secret that is meant for other nodes.
func (d *deployment) barred(name string) bool {
	step, _ := d.stepNamed(name)
	guard := d.stepping.seen[name].Guard
	return !step.Undo.IsZero() && step.GuardedByDeployer() && (guard == nil || guard.Err != nil || !guard.Holds)
}

// askGuards asks the guards that bar open steps only because these were not due in this run.
func (d *deployment) askGuards(ctx context.Context) {
	open := d.open()
	guarded := slices.DeleteFunc(slices.Concat(d.node.Before, d.node.After), func(s nodemap.Step) bool {
		return !slices.Contains(open, s.Name) || !d.barred(s.Name)
	})
	_ = d.inquire(ctx, d.stepping.seen, agenda{guards: guarded, copied: true}) // without an answer, the step stays open
}

// leave names the steps that stay open.
func (d *deployment) leave(decision verdict.Decision, open []string) verdict.Decision {
	known := slices.DeleteFunc(slices.Clone(open), func(name string) bool { return !d.inMap(name) })
	if len(known) > 0 {
		decision.Notes = append(decision.Notes, d.leftOpen(known))
	}
	decision.Notes = append(decision.Notes, d.goneNote(open)...)
	return decision
}

// worked reports whether the action of a step was begun.
func (d *deployment) worked() bool {
	return slices.ContainsFunc(d.stepping.taken, func(t steps.Taken) bool { return t.Changed })
}

// stepStays reports whether a step has acted on the host and is not undone. One on the deployer counts if it has an
// undo, as one that drains the host does.
func (d *deployment) stepStays() bool {
	return slices.ContainsFunc(d.stepping.taken, func(t steps.Taken) bool {
		step, _ := d.stepNamed(t.Name)
		return t.Changed && t.State != steps.Undone && step.Get == nil && (!step.OnDeployer() || !step.Undo.IsZero())
	})
}

// open are the names of steps that are begun and neither done nor undone: those of this deploy, and those that
// the host has noted for an earlier one.
func (d *deployment) open() []string {
	var open []string
	for _, step := range d.host.OpenSteps {
		open = append(open, step.Name)
	}
	for _, t := range d.stepping.taken {
		// Nothing is left of a step that only gets a file, or of one during a reboot.
		if step, _ := d.stepNamed(t.Name); t.Changed && step.Get == nil && t.Part != steps.DuringReboot && !slices.Contains(open, t.Name) {
			open = append(open, t.Name)
		}
	}
	return open
}

// complete reports whether the host runs the wanted system, and all due steps were taken.
func (d *deployment) complete(ended verdict.Verdict, last string) bool {
	if !d.finishesSteps() || ended.Row().Class == verdict.Open {
		return false
	}
	if cmp.Or(last, d.host.Running) != d.toRun() {
		return false
	}
	return d.untaken() == ""
}

// takenStep returns the record of a step, or nil if this deploy has not reached the step.
func (d *deployment) takenStep(name string) *steps.Taken {
	i := slices.IndexFunc(d.stepping.taken, func(t steps.Taken) bool { return t.Name == name })
	if i < 0 {
		return nil
	}
	return &d.stepping.taken[i]
}

// untaken is a step that is due and not done; empty if all are.
func (d *deployment) untaken() string {
	for _, part := range steps.Parts {
		for _, step := range d.due(part) {
			if t := d.takenStep(step.Name); t == nil || t.State == steps.Failed {
				return step.Name
			}
		}
	}
	return ""
}

// forget has the host forget the steps, because all are done.
func (d *deployment) forget(ctx context.Context, decision verdict.Decision, open []string) verdict.Decision {
	if err := d.onHost(ctx, func() error { return d.actor().Close(ctx) }); err != nil {
		decision.Notes = append(decision.Notes, "all steps are done, but the host still has them noted as open, so the next deploy takes those after the activation again: "+err.Error())
		return decision
	}
	decision.Notes = append(decision.Notes, d.skippedNote()...)
	decision.Notes = append(decision.Notes, d.goneNote(open)...)
	return decision
}

// skippedNote warns that the host forgets an earlier deploy's steps, although guards have skipped some now. One of those may have
// been meant to return the host to its pool.
func (d *deployment) skippedNote() []string {
	var begun, skipped []string
	for _, open := range d.host.OpenSteps {
		if d.inMap(open.Name) && !slices.Contains(begun, open.Name) {
			begun = append(begun, open.Name)
		}
	}
	reached := false // skipped steps before the first open one don't matter
	for _, t := range d.stepping.taken {
		reached = reached || t.Part == steps.After || slices.Contains(begun, t.Name)
		if reached && t.State == steps.Skipped && t.Part != steps.DuringReboot {
			skipped = append(skipped, t.Name)
		}
	}
	if len(begun) == 0 || len(skipped) == 0 {
		return nil
	}
	return []string{"an earlier deploy began " + quoted(begun) + ", and this one skipped " + quoted(skipped) + "; nothing was undone, so check what the steps have left"}
}

// goneNote names open steps that the map no longer has. The host forgets them with its other steps, so this may be the last that
// anybody reads of them.
func (d *deployment) goneNote(open []string) []string {
	gone := slices.DeleteFunc(slices.Clone(open), d.inMap)
	if len(gone) == 0 {
		return nil
	}
	return []string{"an earlier deploy did not finish steps that the map no longer has; look at what they left: " + quoted(gone)}
}

func (d *deployment) inMap(name string) bool {
	_, ok := d.stepNamed(name)
	return ok
}

func (a *access) stepNamed(name string) (nodemap.Step, bool) {
	all := slices.Concat(a.node.Before, a.node.After)
	i := slices.IndexFunc(all, func(s nodemap.Step) bool { return s.Name == name })
	if i < 0 {
		return nodemap.Step{}, false
	}
	return all[i], true
}

// onHost does something that may be done twice. If the connection is lost, it makes a new one.
func (d *deployment) onHost(ctx context.Context, do func() error) error {
	if d.remote == nil {
		return fmt.Errorf("there is no connection to the host")
	}
	return d.retry(ctx, do)
}

// undo reverts the steps that are open and not owed, the last one first. The result says first what could not be undone.
func (d *deployment) undo(ctx context.Context, decision verdict.Decision, back steps.Back, open []string, owed []host.OpenStep) verdict.Decision {
	var failures, undone, stay []string
	for _, step := range owed {
		stay = append(stay, step.Name)
	}
	open = slices.DeleteFunc(slices.Clone(open), func(name string) bool { return slices.Contains(stay, name) })
	var due []nodemap.Step
	for _, step := range slices.Backward(slices.Concat(d.node.Before, d.node.After)) {
		if slices.Contains(open, step.Name) && (!step.Undo.IsZero() || step.Put != nil) {
			due = append(due, step)
		}
	}
	held, why := steps.Undo(due, func() string { return d.keepsOut(ctx, &back) }, func(step nodemap.Step) {
		if err := d.undoStep(ctx, step); err != nil {
			failures = append(failures, fmt.Sprintf("NOT UNDONE: the step %q: %v; undo it by hand %s", step.Name, err, d.byHand(step)))
		} else {
			undone = append(undone, step.Name)
		}
	})
	if len(undone) > 0 {
		decision.Notes = append(decision.Notes, "undone: "+quoted(undone))
	}
	if len(held) > 0 {
		decision.Notes = append(decision.Notes, "steps on the deployer were not undone, because "+why)
		stay = append(stay, held...)
	}
	decision = d.leave(decision, stay)
	if len(failures) > 0 {
		decision.Reason = strings.Join(append(failures, decision.Reason), "\n")
		if decision.Verdict.Row().Class != verdict.Failed {
			decision.Verdict = verdict.BeforeFailed
		}
		return decision
	}
	for _, name := range held {
		owed = append(owed, d.asNoted(name))
	}
	if err := d.onHost(ctx, func() error { return d.actor().Close(ctx, owed...) }); err != nil {
		decision.Notes = append(decision.Notes, "the host still has the steps noted as open: "+err.Error())
		return decision
	}
	decision.Notes = append(decision.Notes, d.goneNote(open)...)
	return decision
}

// asNoted is the host's note of an open step: that of this deploy if it has taken the step, or else the earlier one.
func (d *deployment) asNoted(name string) host.OpenStep {
	if t := d.takenStep(name); t != nil && t.Changed {
		return host.OpenStep{Name: name, Part: string(t.Part), Run: d.runID, System: d.node.Toplevel.String()}
	}
	return d.host.OpenSteps[slices.IndexFunc(d.host.OpenSteps, func(s host.OpenStep) bool { return s.Name == name })]
}

// undoStep reverts one step and makes its record.
func (d *deployment) undoStep(ctx context.Context, step nodemap.Step) error {
	began := time.Now()
	d.fleet.acted.Add(1)
	d.begins(report.Undo, step.Name)
	output := d.stepOutput(report.Undo, step)
	err := d.onHost(ctx, func() error { return d.actor().Undo(ctx, step, output) })
	output.Flush()
	d.fleet.acted.Add(1)
	took := time.Since(began).Seconds()
	record := &report.Phase{Time: time.Now(), Node: d.node.Name, Name: report.Undo, Step: step.Name, OK: err == nil, Seconds: took, Detail: step.Name + ": undone", Output: d.takePrinted()}
	state := steps.Undone
	if err != nil {
		record.Detail, state = fmt.Sprintf("%s: not undone: %v", step.Name, err), steps.Left
	}
	d.seconds += took
	d.emit(report.Record{Phase: record})
	if d.takenStep(step.Name) == nil {
		d.stepping.taken = append(d.stepping.taken, steps.Taken{Name: step.Name, Module: step.Module, Changed: true})
	}
	d.takenStep(step.Name).State = state
	return err
}

// byHand is the undo of a step for people: where it runs and, to the end of the line, the whole command, with the
// variable that tells nodes apart and the others that it names.
func (d *deployment) byHand(step nodemap.Step) string {
	place := "on the host"
	switch {
	case step.OnDeployer():
		place = "on the deployer"
	case step.As != "":
		place += " as " + step.As
	}
	if step.Undo.IsZero() {
		return place + ": " + steps.DescribeRestore(*step.Put)
	}
	if len(step.Stdin) > 0 {
		place += ", with the step's stdin"
	}
	line := cmp.Or(strings.TrimSpace(step.Undo.Script), shell.Line(step.Undo.Words...))
	if strings.Contains(line, "\n") {
		line = shell.Line("sh", "-e", "-c", line) // it must not end the shell of who pastes it
	}
	export, variables := "export", steps.Variables(d.reached(), d.host.Running)
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		if name == "DEPLOY_NODE" || strings.Contains(line, name) {
			export += " " + name + "=" + shell.Line(fmt.Sprint(variables[name]))
		}
	}
	return place + ": " + export + "; " + line
}

// leftOpen names the steps that stay as they are, and what to do about them.
func (d *deployment) leftOpen(open []string) string {
	text := "steps are begun and neither finished nor undone: " + quoted(open)
	var commands []string
	for _, name := range slices.Backward(open) {
		if step, ok := d.stepNamed(name); ok && !step.Undo.IsZero() {
			doubt := ""
			if d.barred(name) {
				doubt = fmt.Sprintf("if you know that %q ran (the host claims so, but its when may exclude this node), then ", name)
			}
			commands = append(commands, doubt+d.byHand(step))
		}
	}
	if d.fleet.NoSteps {
		text += "; a deploy without --no-steps finishes them"
	} else {
		text += "; the next deploy finishes them"
	}
	if len(commands) > 0 {
		text += ", or undo them by hand:\n" + strings.Join(commands, "\n")
	}
	return text
}
