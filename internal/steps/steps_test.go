package steps

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

var (
	yes    = &Answer{Holds: true, Saw: "active"}
	no     = &Answer{Saw: "exit status 1"}
	broken = &Answer{Err: errors.New("no program zfs")}
)

func run(word string) nodemap.Command { return nodemap.Command{Words: []string{word}} }

// step makes a step from its name, whose letters say what it has: w a guard, c a check, r an action,
// a always.
func step(name string) nodemap.Step {
	s := nodemap.Step{Name: name}
	for _, letter := range name {
		switch letter {
		case 'w':
			s.When = &nodemap.Check{Name: "has zfs"}
		case 'c':
			s.Check = &nodemap.Check{Run: run("is")}
		case 'r':
			s.Run = run("do")
		case 'a':
			s.Always = true
		}
	}
	return s
}

func node(before, after string) nodemap.Node {
	var n nodemap.Node
	for _, name := range strings.Fields(before) {
		n.Before = append(n.Before, step(name))
	}
	for _, name := range strings.Fields(after) {
		n.After = append(n.After, step(name))
	}
	return n
}

func TestForesee(t *testing.T) {
	for _, tt := range []struct {
		name, before, after string
		work                Work
		guard, check        *Answer
		want                string // each step as "NAME: text", with a ! if it refuses the node
	}{
		{"an action", "r", "", Change, nil, nil, "r: will run"},
		{"an action that is not needed", "cr", "", Change, nil, yes, "cr: check passes"},
		{"an action that is needed", "cr", "", Change, nil, no, "cr: will run"},
		{"a requirement that holds", "c", "", Change, nil, yes, "c: check passes"},
		{"one that doesn't", "c", "", Change, nil, no, "c: check fails: exit status 1!"},
		{"one that an earlier step may fix", "r c", "", Change, nil, no, `r: will run, c: checked after "r"`},
		{"one that a later step can't fix", "c r", "", Change, nil, no, "c: check fails: exit status 1!, r: will run"},
		{"one after a step that is not needed", "cr1 c", "", Change, nil, yes, "cr1: check passes, c: check passes"},
		{"no answer is never nothing to do", "cr", "", Change, nil, broken, "cr: no answer: no program zfs!"},
		{"nor is it fixed", "r c", "", Change, nil, broken, "r: will run, c: no answer: no program zfs!"},
		{"a guard that doesn't hold", "wcr", "", Change, no, nil, "wcr: skipped: condition not met: has zfs"},
		{"a guard that holds", "wcr", "", Change, yes, no, "wcr: will run"},
		{"a guard without an answer", "wr", "", Change, broken, nil, "wr: no answer: when no program zfs!"},
		{"a guard whose program is missing yet", "wr", "", Change, nil, nil, "wr: checked after " + unread},
		{"a check whose program is missing yet", "c", "", Change, nil, nil, "c: checked after " + unread},
		{"after the activation", "", "r c cr", Change, nil, nil, "r: will run, c: checked after activation, cr: checked after activation"},
		{"a broken host can be repaired", "", "c", Change, nil, no, "c: checked after activation"},
		{"finishing an earlier deploy", "r c", "r1 c1 cr", Finish, nil, yes, "r1: will run, c1: check passes now, and is repeated later, cr: check passes now, and is repeated later"},
		{"finishing on a broken host", "", "c", Finish, nil, no, "c: check fails: exit status 1"},
		{"an unchanged host", "r c", "r", Nothing, nil, no, ""},
		{"always", "ra", "r car", Nothing, nil, yes, "ra: will run, car: check passes now, and is repeated later"},
		{"drift", "cr1 r1 c1", "r c cr c2", Nothing, nil, no, `c: check fails: exit status 1, cr: will run, c2: checked after "cr"`},
		{"drift by an earlier action", "", "cr1 c ra r cr2", Nothing, nil, yes, "c: check passes, ra: will run, cr2: check passes now, and is repeated later"},
		{"no drift", "cr1 r1 c1", "r c cr c2", Nothing, nil, yes, ""},
		{"drift or not", "", "c cr", Nothing, nil, broken, "c: no answer: no program zfs, cr: no answer: no program zfs"},
		{"drift that is not wanted here", "", "c wcr", Nothing, no, nil, ""},
	} {
		seen, n := map[string]Seen{}, node(tt.before, tt.after)
		for _, s := range slices.Concat(n.Before, n.After) {
			known := Seen{Guard: tt.guard}
			if Checked(s) {
				known.Check = tt.check
			}
			seen[s.Name] = known
		}
		planned := Foresee(n, tt.work, seen)
		var got []string
		for _, p := range planned {
			text := p.Name + ": " + p.Outlook().Whole()
			if p.Refuses {
				text += "!"
			}
			got = append(got, text)
		}
		if text := strings.Join(got, ", "); text != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, text, tt.want)
		}
		if refuses := Refusal(planned) != nil; refuses != strings.Contains(tt.want, "!") {
			t.Errorf("%s: refused: %v", tt.name, refuses)
		}
	}
}

func TestChanged(t *testing.T) {
	a := Planned{Name: "a", Part: Before, State: Runs}
	held, b := a, a
	held.State, b.Name = Holds, "b"
	for _, tt := range []struct {
		then, now []Planned
		want      string
	}{
		{[]Planned{a, b}, []Planned{a, b}, ""},
		{nil, nil, ""},
		{[]Planned{held}, []Planned{a}, `the step "a" will run (in the plan: check passes)`},
		{[]Planned{a}, []Planned{a, b}, `the step "b" is due (in the plan: it is not)`},
		{[]Planned{a, b}, []Planned{a}, `the step "b" is not due (in the plan: will run)`},
	} {
		if got := Changed(tt.then, tt.now).Whole(); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

// A host that has become as wanted since the plan may need less, and never more.
func TestUnplanned(t *testing.T) {
	a := Planned{Name: "a", Part: After, State: Runs}
	held, later := a, a
	held.State, later.State = Holds, Later
	for _, tt := range []struct {
		then, now []Planned
		want      string
	}{
		{[]Planned{a}, nil, ""},
		{[]Planned{a}, []Planned{a}, ""},
		{[]Planned{later}, []Planned{a}, ""},
		{[]Planned{held}, []Planned{a}, `the step "a" will run (in the plan: check passes)`},
		{nil, []Planned{a}, `the step "a" is due (in the plan: it is not)`},
		{nil, []Planned{held}, ""},
	} {
		if got := Unplanned(tt.then, tt.now).Whole(); got != tt.want {
			t.Errorf("got %q, want %q", got, tt.want)
		}
	}
}

// order is the one in which nodes with these steps take them side by side.
func order(names [][]string) (all []string) {
	var lists [][]nodemap.Step
	for _, list := range names {
		lists = append(lists, nil)
		for _, name := range list {
			lists[len(lists)-1] = append(lists[len(lists)-1], nodemap.Step{Name: name})
		}
	}
	for {
		if lists = slices.DeleteFunc(lists, func(list []nodemap.Step) bool { return len(list) == 0 }); len(lists) == 0 {
			return all
		}
		first := First(lists)
		all = append(all, first)
		for i, list := range lists {
			if list[0].Name == first {
				lists[i] = list[1:]
			}
		}
	}
}

func TestOrder(t *testing.T) {
	for _, tt := range []struct{ lists, want string }{
		{"", ""},
		{"a b|a b", "a b"},
		{"a c|a b c", "a b c"},
		{"b c|a b|c d", "a b c d"},
		{"a b|b a", "a b a"}, // they contradict each other, and each keeps its own order
		{"|x", "x"},
	} {
		var lists [][]string
		for list := range strings.SplitSeq(tt.lists, "|") {
			lists = append(lists, strings.Fields(list))
		}
		if diff := cmp.Diff(strings.Fields(tt.want), order(lists), cmp.Transformer("", func(s []string) string { return strings.Join(s, " ") })); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.lists, diff)
		}
	}
}

// Whatever the lists are, each is taken whole and in its own order.
func FuzzOrder(f *testing.F) {
	f.Add("a b|b c a|c")
	f.Fuzz(func(t *testing.T, text string) {
		var lists [][]string
		total := 0
		for list := range strings.SplitSeq(text, "|") {
			names := strings.Fields(list)
			slices.Sort(names)
			if len(slices.Compact(names)) != len(strings.Fields(list)) {
				return // names are unique within a node
			}
			lists = append(lists, strings.Fields(list))
			total += len(names)
		}
		order := order(lists)
		if len(order) > total {
			t.Errorf("%q has more steps than the lists: %q", order, text)
		}
		for _, list := range lists {
			for _, next := range order {
				if len(list) > 0 && list[0] == next {
					list = list[1:]
				}
			}
			if len(list) > 0 {
				t.Errorf("%q leaves %q out of %q", order, list, text)
			}
		}
	})
}

func TestReverts(t *testing.T) {
	for _, tt := range []struct {
		end  verdict.Verdict
		last string // what the host was last seen to run; "" for nothing
		want bool
	}{
		{verdict.Switched, "new", false},
		{verdict.Unchanged, "new", false},
		{verdict.NotStarted, "old", true},
		{verdict.BeforeFailed, "old", true},
		{verdict.Unmet, "old", true},
		{verdict.Locked, "old", true},
		{verdict.Refused, "", true}, // nothing was written
		{verdict.AfterFailed, "new", false},
		{verdict.WentBack, "old", true},
		{verdict.RolledBack, "old", true},
		{verdict.ActivationFailed, "old", true},
		{verdict.ActivationFailed, "new", false},
		{verdict.ActivationFailed, "", false},
		{verdict.Degraded, "new", false},
		{verdict.Unfinalized, "new", false},
		{verdict.NotRebooted, "old", true},
		{verdict.Superseded, "third", false},
		{verdict.Unknown, "old", false},
		{verdict.Unknown, "", false},
	} {
		if got := Reverts(tt.end, "new", "old", tt.last, true); got != tt.want {
			t.Errorf("%s, last seen running %q: undone %v, want %v", tt.end, tt.last, got, tt.want)
		}
	}
	if Reverts(verdict.ActivationFailed, "new", "new", "new", false) {
		t.Error("a host that runs the wanted system has its steps undone")
	}
	if !Reverts(verdict.BeforeFailed, "new", "new", "new", false) || Reverts(verdict.BeforeFailed, "new", "new", "new", true) {
		t.Error("a step that is always taken is undone only if no earlier deploy has left steps open")
	}
}
