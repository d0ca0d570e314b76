// Package steps decides what becomes of the steps of a node: which are due, what each will do, in
// which order several nodes take them, and what to undo.
//
// It is pure: what was seen goes in, and what to do comes out.
package steps

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Part says when a step is taken.
type Part string

const (
	// Before is between the copy and the activation.
	Before Part = "before"
	// After is between the activation and the boot entry; with a reboot, after the restart.
	After Part = "after"
	// DuringReboot is while the host is down. These steps have no checks, and the host keeps no note of them.
	DuringReboot Part = "duringReboot"
)

// Taken is what a deploy did about a step.
type Taken struct {
	Name string `json:"name"`
	// Module is the module that the step comes from.
	Module string `json:"module,omitempty"`
	Part   Part   `json:"part"`
	// State is "done", "holds", "skipped", "failed", "undone" or "not undone".
	State State `json:"state"`
	// Changed is set if the step's action was begun.
	Changed bool `json:"changed"`
	// Saw explains the state.
	Saw string `json:"saw,omitempty"`
}

// Parts are those around the activation, in their order.
var Parts = []Part{Before, After}

// Of returns the steps of a node in this part.
func (p Part) Of(node nodemap.Node) []nodemap.Step {
	switch p {
	case Before:
		return node.Before
	case DuringReboot:
		return node.DuringReboot
	}
	return node.After
}

// State is what a deploy does about a step, or has done.
type State string

// What a plan foresees.
const (
	// Holds means that there is nothing to do.
	Holds State = "holds"
	// Runs means that the action is taken.
	Runs State = "runs"
	// Skipped means that the guard doesn't hold.
	Skipped State = "skipped"
	// Fails means that a requirement doesn't hold.
	Fails State = "fails"
	// Unanswered means that the guard or the check gave no answer, which is not the same as "no".
	Unanswered State = "unanswered"
	// Stuck means that the action can't be taken.
	Stuck State = "stuck"
	// Later means that the check is read when something else has happened.
	Later State = "later"
)

// What a deploy has done.
const (
	// Done means that the action was taken, and that the check holds if there is one.
	Done State = "done"
	// Failed means that the step failed, or that nobody saw its end.
	Failed State = "failed"
	// Undone means that the action was reverted.
	Undone State = "undone"
	// Left means that the action was to be reverted, and wasn't.
	Left State = "not undone"
)

// Seen is what the questions of a step found; nil is a question that has not been asked.
type Seen struct {
	Guard, Check *Answer
	// Baseline is what the check of a requirement found before the deploy changed anything. It outlasts Check.
	Baseline *Answer
	// Obstacles say why the action can't be taken, such as a program that the host doesn't have.
	Obstacles []string
}

// Planned is what a deploy would do about a step.
type Planned struct {
	Name string `json:"name"`
	// Module is the module that the step comes from.
	Module string `json:"module,omitempty"`
	Part   Part   `json:"part"`
	// State is "holds", "runs", "skipped", "fails", "unanswered", "stuck" or "later".
	State State `json:"state"`
	// Saw explains the state: what the check found, the guard that doesn't hold, or what happens first.
	Saw string `json:"saw,omitempty"`
	// Again is set if the check holds, but is read again after the action of an earlier step.
	Again bool `json:"again,omitempty"`
	// Why is the map's reason for the step.
	Why string `json:"why,omitempty"`
	// Command is the action.
	Command string `json:"command,omitempty"`
	// Refuses is set if the deploy ends because of it, before anything is written.
	Refuses bool `json:"refuses,omitempty"`
}

// Title is the step's name with the reason for it.
func (p Planned) Title() string {
	if p.Why == "" {
		return p.Name
	}
	return p.Name + " (" + p.Why + ")"
}

// Outlook says what will happen, such as "skipped: condition not met: has zfs".
func (p Planned) Outlook() message.Text {
	switch p.State {
	case Holds:
		if p.Again {
			return message.Of("check passes now, and is repeated later")
		}
		return message.Of("check passes")
	case Runs:
		return message.Of("will run")
	case Skipped:
		return message.Of("skipped: " + Unmet(p.Saw))
	case Later:
		return message.Of("checked after " + p.Saw)
	case Unanswered:
		return message.Of(message.Quoting("no answer", p.Saw))
	case Stuck:
		return message.Of("can't run: " + p.Saw)
	}
	return message.Of(message.Quoting("check fails", p.Saw))
}

// String leaves out what a check has printed.
func (p Planned) String() string { return p.Outlook().Public() }

// Unmet says why a step with this guard is skipped.
func Unmet(guard string) string { return "condition not met: " + guard }

// unread is what happens before a question that could not be asked yet.
const (
	unread    = "the copy, which brings its program"
	activated = "activation"
)

// Foresee says what a deploy will do about the steps of a node, in their order. seen has what is known
// of a step by its name.
func Foresee(node nodemap.Node, work Work, seen map[string]Seen) []Planned {
	var all []Planned
	for _, part := range Parts {
		// first is what may change the answers of later checks.
		first := ""
		if part == After && work >= Repeat {
			first = activated
		}
		for _, step := range Due(node, part, work, seen) {
			p := foresee(part, step, seen[step.Name], first)
			p.Again = p.State == Holds && part == After && slices.ContainsFunc(all, func(earlier Planned) bool { return earlier.State == Runs })
			// The activation stays the first thing to happen.
			if first == "" && (p.State == Runs || p.State == Later) && step.Acts() {
				first = fmt.Sprintf("%q", step.Name)
			}
			all = append(all, p)
		}
	}
	return all
}

func foresee(part Part, step nodemap.Step, seen Seen, first string) Planned {
	p := Planned{Name: step.Name, Module: step.Module, Part: part, Why: step.Why}
	is := func(state State, saw string) Planned {
		p.State, p.Saw = state, saw
		return p
	}
	runs := func(saw string) Planned {
		if len(seen.Obstacles) > 0 {
			p.Refuses = true
			return is(Stuck, strings.Join(seen.Obstacles, "; "))
		}
		return is(Runs, saw)
	}
	if step.When != nil {
		switch {
		case seen.Guard == nil:
			return is(Later, unread)
		case seen.Guard.Err != nil:
			p.Refuses = true
			return is(Unanswered, fmt.Sprintf("when %v", seen.Guard.Err))
		case !seen.Guard.Holds:
			return is(Skipped, DescribeCheck(*step.When))
		}
	}
	if !Checked(step) || ((step.Put != nil || step.Get != nil) && len(seen.Obstacles) > 0) { // such a file is refused whatever a check says
		return runs("")
	}
	check := seen.Check
	switch {
	case first == activated || check == nil && first != "":
		return is(Later, first)
	case check == nil:
		return is(Later, unread)
	case check.Err != nil:
		p.Refuses = part == Before
		return is(Unanswered, check.Err.Error())
	case check.Holds:
		return is(Holds, check.Saw)
	case step.Acts():
		return runs(check.Saw)
	case first != "":
		return is(Later, first)
	}
	p.Refuses = part == Before
	return is(Fails, check.Saw)
}

// Refusal says why a deploy ends before it writes anything: the requirements that don't hold and the
// questions without an answer. It is empty if it goes on.
func Refusal(all []Planned) message.Text {
	var reasons []message.Text
	for _, p := range all {
		if p.Refuses {
			reasons = append(reasons, message.Of(p.Title()+": ", p.Outlook()))
		}
	}
	return message.Join("\n", reasons...)
}

// Changed says which steps would now do something else than in a plan; empty if none would.
func Changed(then, now []Planned) message.Text {
	var changes message.Notes
	for _, p := range now {
		was, planned := find(then, p)
		switch {
		case !planned:
			changes = changes.Add(fmt.Sprintf("the step %q is due (in the plan: it is not)", p.Name))
		case was.State != p.State:
			changes = append(changes, message.Of(fmt.Sprintf("the step %q ", p.Name), p.Outlook(), " (in the plan: ", was.Outlook(), ")"))
		}
	}
	for _, p := range then {
		if _, due := find(now, p); !due {
			changes = append(changes, message.Of(fmt.Sprintf("the step %q is not due (in the plan: ", p.Name), p.Outlook(), ")"))
		}
	}
	return message.Join("; ", changes...)
}

func find(all []Planned, p Planned) (Planned, bool) {
	i := slices.IndexFunc(all, func(o Planned) bool { return o.Name == p.Name && o.Part == p.Part })
	if i < 0 {
		return Planned{}, false
	}
	return all[i], true
}

// Unplanned says which steps would now run that would not have in a plan; empty if there are none.
func Unplanned(then, now []Planned) message.Text {
	var more []Planned
	for _, p := range now {
		if was, _ := find(then, p); p.State == Runs && was.State != Runs && was.State != Later {
			more = append(more, p)
		}
	}
	return Changed(slices.DeleteFunc(slices.Clone(then), func(p Planned) bool { _, ok := find(more, p); return !ok }), more)
}

// First names the step that nodes with these steps left take first, if they go side by side: one that comes later in no
// list. So they wait for each other at a step that several of them have, unless their lists contradict each other.
func First(lists [][]nodemap.Step) string {
	later := map[string]bool{}
	for _, list := range lists {
		for _, step := range list[1:] {
			later[step.Name] = true
		}
	}
	return lists[max(0, slices.IndexFunc(lists, func(list []nodemap.Step) bool { return !later[list[0].Name] }))][0].Name
}

// Reverts reports whether a deploy that ended so undoes its steps: the host runs its old system, and
// that is known. before is what it ran at the probe, last what it ran when it was last seen. unfinished says that an
// earlier deploy has left steps open: if that has brought the host to the wanted system, nobody has found it healthy.
func Reverts(end verdict.Verdict, wanted, before, last string, unfinished bool) bool {
	row := end.Row()
	switch {
	case end.Is(verdict.Undone):
		return true
	case row.Class == verdict.Good || row.Class == verdict.Open:
		return false
	case row.HostChanged == verdict.No:
		return before != wanted || !unfinished
	}
	return last != "" && last == before && last != wanted
}
