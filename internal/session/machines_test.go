package session

import (
	"slices"
	"strings"
	"testing"
)

// If several hosts give one machine id, the node that is proved to mean the machine has it, whatever
// the order of the list or of the answers.
func TestWhoHasTheMachine(t *testing.T) {
	const id = "aa"
	plain := candidate{}
	expected := candidate{expects: id}
	pinned := candidate{pins: []string{"ssh-ed25519 A"}}
	both := candidate{pins: []string{"ssh-ed25519 A", "ssh-rsa R"}, expects: id}
	clone := candidate{pins: []string{"ssh-ed25519 B"}}
	other := candidate{pins: []string{"ssh-rsa S"}}
	for _, tt := range []struct {
		name   string
		a, b   candidate
		want   string // who goes on
		noteOf string // whose result has a note
	}{
		{"no proof", plain, plain, "a", ""},
		{"the later one is expected", plain, expected, "b", "b"},
		{"the earlier one is expected", expected, plain, "a", "a"},
		{"the later one is pinned", plain, pinned, "b", "b"},
		{"the earlier one is pinned", pinned, plain, "a", "a"},
		{"an expectation against a pin", pinned, expected, "b", "b"},
		{"an expectation and a pin against either", pinned, both, "b", "b"},
		{"both expected", expected, expected, "a", ""},
		{"one pinned key", pinned, pinned, "a", ""},
		{"two pinned keys", both, clone, "a b", "a b"},
		{"keys of two types, as one machine has", pinned, other, "a", ""},
	} {
		tt.a.node, tt.b.node, tt.b.position = "a", "b", 1
		// Both hosts have answered, in either order, before either node goes on.
		for _, order := range [][]candidate{{tt.a, tt.b}, {tt.b, tt.a}} {
			for _, turns := range [][]candidate{{tt.a, tt.b}, {tt.b, tt.a}} {
				m := newMachines(tt.a, tt.b)
				for _, c := range order {
					m.answered(seen(id, "", ""), c)
				}
				var on, noted []string
				for _, c := range turns {
					why, notes := m.assign(id, c)
					if why == "" {
						on = append(on, c.node)
					}
					if len(notes) > 0 {
						noted = append(noted, c.node)
					}
				}
				slices.Sort(on)
				slices.Sort(noted)
				if got := strings.Join(on, " "); got != tt.want {
					t.Errorf("%s, seen %s first, turn of %s first: %q go on, want %q", tt.name, order[0].node, turns[0].node, got, tt.want)
				}
				if got := strings.Join(noted, " "); got != tt.noteOf {
					t.Errorf("%s: notes for %q, want %q", tt.name, got, tt.noteOf)
				}
			}
		}
	}
}

// A proven node goes on even if another one has begun because its host gave the same id. A node that
// expects an id has the machine before its host has answered.
func TestWhoComesLate(t *testing.T) {
	liar := candidate{node: "liar"}
	pinned := candidate{node: "pinned", position: 1, pins: []string{"ssh-ed25519 A"}}
	expected := candidate{node: "expected", position: 2, expects: "bb"}
	m := newMachines(liar, pinned, expected)
	if why, _ := m.assign("aa", liar); why != "" {
		t.Errorf("nobody else says aa so far: %s", why)
	}
	if why, notes := m.assign("aa", pinned); why != "" || len(notes) != 1 {
		t.Errorf("the pinned node is kept from its machine: %s, notes %q", why, notes)
	}
	if why, _ := m.assign("bb", liar); !strings.Contains(why, "expected") {
		t.Errorf("the machine that another node expects is taken: %q", why)
	}
	if why, _ := m.assign("bb", expected); why != "" {
		t.Errorf("the expected machine is refused: %s", why)
	}
	if why, _ := m.assign("aa", candidate{node: "third", position: 3}); why == "" {
		t.Error("two nodes go on at one machine")
	}
}
