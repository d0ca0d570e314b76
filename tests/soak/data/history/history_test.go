package history

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestParseRefuses(t *testing.T) {
	for line, want := range map[string]string{
		"move apply":                   "a colon",
		"sockets: apply":               `got "sockets"`,
		"dynamic srv: apply":           "only one of",
		": deploy":                     "expected one of",
		": move+kill@step":             "only apply and rollback",
		": apply+kill":                 "one of the moments",
		": apply+fire@step":            "one of the faults",
		": apply+kill@step+paste":      "expected apply or reboot",
		": rollback+kill@step+reboot":  "only apply",
		": revert":                     "not possible",
		": move revert revert":         "not possible",
		": move add-line":              "not possible",
		": partial-move":               "not possible",
		": bare-move move":             "not possible",
		": move move move move":        "not possible",
		"postgres: move apply upgrade": "not possible",
	} {
		if _, err := Parse(line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: expected an error with %q, got %v", line, want, err)
		}
	}
}

func TestCommits(t *testing.T) {
	for _, tt := range []struct {
		commits, label string
		lines          []Line
	}{
		{"edit tune edit break", "folder0-major1-edit2-tune1-broken", nil},
		{"move bare-move", "folder2-major1-edit0-tune0", []Line{CompleteLine, NoLine}},
		{"partial-move", "folder1-major1-edit0-tune0", []Line{PartialLine}},
		{"partial-move add-line", "folder1-major1-edit0-tune0", []Line{CompleteLine}},
		{"move break fix revert", "folder0-major1-edit0-tune0", nil},
		{"move upgrade edit revert", "folder1-major1-edit1-tune0", []Line{CompleteLine}},
		{"upgrade move revert", "folder0-major2-edit0-tune0", nil},
	} {
		c := History{}.First()
		for word := range strings.FieldsSeq(tt.commits) {
			c = c.After(Action(word))
		}
		if c.Label() != tt.label || !slices.Equal(c.Lines, tt.lines) {
			t.Errorf("%s: got %s with %v", tt.commits, c.Label(), c.Lines)
		}
	}
}

func TestCommitsLeaveEarlierOnesAlone(t *testing.T) {
	bare := History{}.First().After(Bare)
	if fixed := bare.After(AddLine); bare.Lines[0] != NoLine || fixed.Lines[0] != CompleteLine {
		t.Errorf("got %v, and then %v", bare.Lines, fixed.Lines)
	}
}

// A finding prints its history, so each one must come back from its text.
func TestHistoriesCanBePlayedAgain(t *testing.T) {
	for _, h := range Generate(1+tooltest.Seed(t), 3000, true) {
		if again, err := Parse(h.String()); err != nil || !reflect.DeepEqual(again, h) {
			t.Fatalf("%v: got %v, %v", h, again, err)
		}
	}
}

func TestSeedChoosesTheHistories(t *testing.T) {
	few, many := Generate(7, 20, false), Generate(7, 100, false)
	if !reflect.DeepEqual(few, many[:len(few)]) {
		t.Error("more deploys have changed the first histories")
	}
	if reflect.DeepEqual(few, Generate(8, 20, false)) {
		t.Error("two seeds have the same histories")
	}
	deploys := 0
	for _, h := range many {
		if deploys >= 100 || h.Has(Postgres) {
			t.Errorf("nobody has asked for %v", h)
		}
		deploys += h.Deploys()
	}
	if deploys < 100 {
		t.Errorf("expected 100 deploys, got %d", deploys)
	}
}

func TestEverythingIsDrawn(t *testing.T) {
	drawn := map[any]bool{}
	for _, h := range Generate(1, 500, true) {
		for _, trait := range h.Traits {
			drawn[trait] = true
		}
		for _, e := range h.Events {
			drawn[e.Action] = true
			drawn[e.Fault] = true
			drawn[e.At] = true
			drawn["then "+string(e.Then)] = true
		}
	}
	expectAll(t, drawn, traits)
	expectAll(t, drawn, commits)
	expectAll(t, drawn, []Action{Apply, Rollback, Paste, Reboot})
	expectAll(t, drawn, faults)
	expectAll(t, drawn, moments)
	expectAll(t, drawn, []string{"then apply", "then reboot"})
}

func expectAll[T comparable](t *testing.T, drawn map[any]bool, all []T) {
	t.Helper()
	for _, one := range all {
		if !drawn[one] {
			t.Errorf("no history has %v", one)
		}
	}
}
