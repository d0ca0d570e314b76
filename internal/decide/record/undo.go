package record

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Cleanup says how to end the open steps.
func (r Steps) Cleanup() Cleanup {
	switch {
	case len(r.Open()) == 0, r.plan.Nested && !r.acted(): // the deploy that has started this one finishes or undoes them
	case r.complete() && !r.reviewDue():
		return Forget
	case !r.complete() && r.undoDue() && r.Back().Unfit() == "":
		return Revert
	}
	return Leave
}

// LeftOpen reports whether steps are still unfinished after the cleanup.
func (r Steps) LeftOpen() bool {
	reverted, ok := last[StepsReverted](r.Record)
	return len(r.Unfinished()) > 0 && !happened[StepsForgotten](r.Record) && (!ok || len(reverted.Stay) > 0 || r.anyStays())
}

// complete reports whether the host runs the wanted system, and all due steps were taken. Later trouble with secrets
// doesn't make the steps unfinished.
func (r Steps) complete() bool {
	p := r.plan
	return p.FinishesSteps() && r.Outcome().ofPhases().Row().Class != verdict.Open && r.Last().Running == p.ToRun() && r.Untaken() == "" && r.Profiles().unfinished() == ""
}

// undoDue is false after the deploy has yielded: an undo would bring a host back that the other deploy has taken out.
func (r Steps) undoDue() bool {
	p, v, last := r.plan, r.End().Verdict, ""
	if r.seenAfter() {
		last = r.Last().Running
	}
	// What a profile's verdict says about the host leaves out the system and the other profiles.
	if r.Profiles().anyStays() || r.Profiles().reached() && r.Last().Running != p.Host.Running {
		return false
	}
	answersForSteps := r.acted() || (v == verdict.WentBack && p.FinishesSteps())
	return !r.yielded() && answersForSteps && steps.Reverts(v, p.ToRun(), p.Host.Running, last, len(p.Host.OpenSteps) > 0)
}

// Back describes a host that runs its old system after this deploy has failed.
func (r Steps) Back() steps.Back {
	back := steps.Back{End: r.End().Verdict, Before: r.plan.Host, Last: r.Last(), LostSecrets: r.Secrets().lost(), Unrestored: r.has(secretsLost)}
	for _, s := range r.job.Node.Secrets {
		back.Units = append(back.Units, s.Restart...)
	}
	for _, u := range lastOrZero[SecretsRestored](r.Record).broken(r.Record) {
		if back.Units = append(back.Units, u.Name); u.After == "inactive" {
			back.Unstarted = append(back.Unstarted, u.Name)
		}
	}
	back.Units = slices.DeleteFunc(back.Units, r.job.Node.Ignores)
	return back
}

// Undo divides the open steps into those to undo, the last one first, and those that stay.
//
// The steps of the running system's deploy stay. Nobody has found that system healthy, so the failure of another one must
// not put the host back into its pool, or forget them. So do those of a deploy of profiles alone, which name no system, and
// steps that only the host vouches for.
func (r Steps) Undo() (due []nodemap.Step, stay []host.OpenStep) {
	p, running, open := r.plan, r.Last().Running, r.Open()
	for _, step := range p.Host.OpenSteps {
		stillRuns := step.System == "" || step.System == running || step.System == p.Host.BaseOf(running)
		if (step.Run != "" && stillRuns) || p.Excluded(step.Name) {
			if t := find(r.Taken(), step.Name); t != nil && t.Changed {
				step.Part = host.Again
			}
			stay, open = append(stay, step), slices.DeleteFunc(open, func(name string) bool { return name == step.Name })
		}
	}
	for _, step := range slices.Backward(slices.Concat(p.Node.Before, p.Node.After)) {
		if slices.Contains(open, step.Name) && !r.isUndone(step.Name) && (!step.Undo.IsZero() || step.Put != nil) {
			due = append(due, step)
		}
	}
	return due, stay
}

// AsNoted is the host's note of an open step: that of the deploy with this id if it has taken the step, or else the earlier one.
func (r Steps) AsNoted(name, id string) host.OpenStep {
	if t := find(r.Taken(), name); t != nil && t.Changed {
		return host.OpenStep{Name: name, Part: string(t.Part), Run: id, System: r.plan.ToBoot()}
	}
	earlier := r.plan.Host.OpenSteps
	return earlier[slices.IndexFunc(earlier, func(s host.OpenStep) bool { return s.Name == name })]
}

// StepsLeft follows [Leave].
type StepsLeft struct{}

func (StepsLeft) assess(r *Record) (f finding) {
	p, open := r.plan, r.Steps().Unfinished()
	switch {
	case len(open) == 0, p.Lock.BesideAnother && !r.Steps().acted(): // they are those of a deploy that goes on
		return f
	case r.Steps().complete():
		f.note("these steps ran, but count as unfinished until a deploy finds the host working after them: " + quoted(open))
		return f
	case r.Steps().undoDue():
		f.note("no step was undone, because services may be down: " + r.Steps().Back().Unfit())
	case !r.Steps().yielded() && r.End().Verdict == verdict.Degraded && len(p.Host.OpenSteps) > 0 && len(p.After) > 0 && r.Steps().Watching().Part != steps.After:
		f.note("this deploy stopped before its after steps; if those repair these units, add --accept-degraded")
	}
	f.note(r.Steps().leftOpen(open), r.Steps().goneNote(open))
	return f
}

// StepsForgotten follows [Forget].
type StepsForgotten struct{ Failure *cause.Failure }

func (e StepsForgotten) assess(r *Record) (f finding) {
	if e.Failure != nil {
		f.quote("all steps are done, but the host still lists them as unfinished, so the next deploy repeats the after steps: ", e.Failure.Text)
	} else {
		f.note(r.Steps().skippedNote(), r.Steps().goneNote(r.Steps().Open()))
	}
	return f
}

// Undone is the undo of one step.
type Undone struct {
	Step    nodemap.Step
	Failure *cause.Failure
}

func (e Undone) assess(r *Record) finding {
	if e.Failure != nil {
		alarm := message.Of(fmt.Sprintf("NOT UNDONE: the step %q: ", e.Step.Name), e.Failure, "; undo it by hand "+r.Steps().byHand(e.Step))
		return finding{detail: fmt.Sprintf("%s: not undone: %v", e.Step.Name, e.Failure), alarm: alarm}
	}
	return finding{detail: e.Step.Name + ": undone"}
}

// Undone names the steps whose undo has succeeded, in that order.
func (r Steps) Undone() (names []string) {
	for _, entry := range r.entries {
		if u, ok := entry.event.(Undone); ok && u.Failure == nil {
			names = append(names, u.Step.Name)
		}
	}
	return names
}

// isUndone reports whether this deploy has undone a step, or an earlier deploy's guard has and this one has not taken it again.
func (r Steps) isUndone(name string) bool {
	if slices.Contains(r.Undone(), name) {
		return true
	}
	h, taken := r.plan.Host, find(r.Taken(), name)
	wasUndone := slices.ContainsFunc(h.OpenSteps, func(s host.OpenStep) bool { return s.Name == name && h.Rescue.HasUndone(s) })
	return wasUndone && (taken == nil || !taken.Changed)
}

// StepsReverted follows the undos of [Revert].
type StepsReverted struct {
	// Stay are the steps that stay open. The last Held of them would have been undone on a healthy host; Why says what ails this one.
	Stay []host.OpenStep
	Held int
	Why  string
	// Failure is why the host has not forgotten the others.
	Failure *cause.Failure
}

func (e StepsReverted) assess(r *Record) (f finding) {
	stay := verdict.StepNames(e.Stay)
	if undone := r.Steps().Undone(); len(undone) > 0 {
		f.note("undone: " + quoted(undone))
	}
	if e.Held > 0 {
		f.note("steps on the deployer were not undone, because " + e.Why)
	}
	f.note(r.Steps().leftOpen(stay), r.Steps().goneNote(stay))
	switch end := *r.End(); {
	case slices.ContainsFunc(r.Steps().Taken(), func(t steps.Taken) bool { return t.State == steps.Left }):
		if end.Verdict.Row().Class != verdict.Failed {
			end.Verdict, f.end = verdict.BeforeFailed, &end
		}
	case e.Failure != nil:
		f.quote("the host still lists the steps as unfinished: ", e.Failure.Text)
	default:
		f.note(r.Steps().goneNote(slices.DeleteFunc(r.Steps().Open(), func(name string) bool { return slices.Contains(stay, name) })))
	}
	return f
}

func (r Steps) inMap(name string) bool {
	_, ok := r.job.Step(name)
	return ok
}

// skippedNote warns that the host forgets an earlier deploy's steps, although guards have skipped some now. One of those may have
// been meant to return the host to its pool.
func (r Steps) skippedNote() string {
	begun := lists.Filter(lists.Distinct(verdict.StepNames(r.plan.Host.OpenSteps)), r.inMap)
	var skipped []string
	reached := false // skipped steps before the first open one don't matter
	for _, t := range r.Taken() {
		reached = reached || t.Part == steps.After || slices.Contains(begun, t.Name)
		if reached && t.State == steps.Skipped && t.Part != steps.DuringReboot {
			skipped = append(skipped, t.Name)
		}
	}
	if len(begun) == 0 || len(skipped) == 0 {
		return ""
	}
	return "an earlier deploy began " + quoted(begun) + ", and this one skipped " + quoted(skipped) + "; nothing was undone, so check what the steps left behind"
}

// goneNote names open steps that the map no longer has. The host forgets them with its other steps, so this may be the last that
// anybody reads of them.
func (r Steps) goneNote(open []string) string {
	if gone := slices.DeleteFunc(slices.Clone(open), r.inMap); len(gone) > 0 {
		return "an earlier deploy did not finish steps that the map no longer has; check what they left behind: " + quoted(gone)
	}
	return ""
}

// leftOpen names those steps of the map that stay as they are, and what to do about them.
func (r Steps) leftOpen(open []string) string {
	open = lists.Filter(open, r.inMap)
	undone := lists.Filter(open, r.isUndone)
	open = lists.Without(open, undone)
	who, takenAgain := "the next deploy", ""
	if r.job.NoSteps {
		who = "a deploy without --no-steps"
	}
	if len(undone) > 0 {
		takenAgain = "undone: " + quoted(undone) + "; " + who + " takes them again"
	}
	if len(open) == 0 {
		return takenAgain
	}
	var commands []string
	for _, name := range slices.Backward(open) {
		switch step, _ := r.job.Step(name); {
		case r.mayRunSystemOf(name): // the undo would take away what that system needs, such as its migrated data
		case r.plan.Excluded(name):
			commands = append(commands, fmt.Sprintf("if you know that %q ran (the host says so, but the step's when condition may exclude this node), then %s", name, r.byHand(step)))
		case !step.Undo.IsZero():
			commands = append(commands, r.byHand(step))
		}
	}
	unfinished := "unfinished steps: " + quoted(open) + "; " + who + " finishes them"
	byHand := prefixed(", or, once the host is healthy, you can undo them by hand:\n", strings.Join(commands, "\n"))
	return unfinished + byHand + prefixed("\n", takenAgain)
}

// mayRunSystemOf reports whether the host may be running the system that an open step was for.
func (r Steps) mayRunSystemOf(name string) bool {
	system, now := r.AsNoted(name, "").System, r.Last()
	isUnseen := r.End().Verdict == verdict.Unknown && system == r.plan.ToBoot() && r.Outcome().mayHaveStartedSystem()
	return system != "" && (system == now.BaseOf(now.Running) || isUnseen)
}

// byHand is the undo of a step for people: where it runs and, to the end of the line, the whole command, with the
// variable that tells nodes apart and the others that it names.
func (r Steps) byHand(step nodemap.Step) string {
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
	node := r.plan.Node
	node.Host = cmp.Or(lastOrZero[Ended](r.Record).Address, node.Host)
	export, variables := "export", steps.Variables(node, r.plan.Host.Running)
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		if name == "DEPLOY_NODE" || strings.Contains(line, name) {
			export += " " + name + "=" + shell.Line(fmt.Sprint(variables[name]))
		}
	}
	return place + ": " + export + "; " + line
}

// quoted lists the names of steps.
func quoted(names []string) string { return `"` + strings.Join(names, `", "`) + `"` }
