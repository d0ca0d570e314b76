package session

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func seen(id, boot, key string) sighting {
	return sighting{host.Identity{MachineID: id, BootID: boot}, key}
}

func TestWhoIsAStranger(t *testing.T) {
	was, ours := seen("m", "b", "k"), comeback{wanted: "/new", booted: "/new"}
	for _, tt := range []struct {
		name string
		now  sighting
		back comeback
		why  string // empty for the same machine
	}{
		{"any reboot", seen("m", "B", "k"), comeback{}, ""},
		{"another key in one boot", seen("m", "b", "K"), comeback{}, ""},
		{"a clone", seen("m", "B", "K"), comeback{}, "its host key and boot id have changed"},
		{"a new key after our reboot", seen("m", "B", "K"), comeback{wanted: "/new", booted: "/new", fixedBy: "expected"}, ""},
		{"a clone during our reboot", seen("m", "B", "K"), comeback{wanted: "/new", booted: "/old"}, "has booted /old"},
		{"a new id after our reboot", seen("M", "B", "k"), ours, ""},
		{"a new id after another reboot", seen("M", "B", "k"), comeback{booted: "/new"}, "or has rebooted with a new id"},
		{"a new id in the old boot", seen("M", "b", "k"), ours, "is M"},
		{"a new id without a boot id", seen("M", "", "k"), ours, "is M"},
		{"a new id and a new key", seen("M", "B", "K"), ours, "is M"},
		{"a new id and an unseen key", seen("M", "B", ""), ours, "is M"},
		{"no id", seen("", "B", "k"), ours, "unreadable"},
		{"a new id in an initrd", seen("M", "B", "k"), comeback{wanted: "/new"}, "has booted no system"},
		{"another node's host", seen("M", "B", "k"), comeback{wanted: "/new", booted: "/new", others: "db"}, "node db"},
		{"a new id against an expected one", seen("M", "B", "k"), comeback{wanted: "/new", booted: "/new", fixedBy: "expected"}, "but expected"},
	} {
		switch other := stranger(was, tt.now, tt.back); {
		case (other == nil) != (tt.why == ""):
			t.Errorf("%s: got %v, want %q", tt.name, other, tt.why)
		case other != nil && (!strings.Contains(other.Error(), tt.why) || NewIDRefused(other) != (tt.back.fixedBy != "")):
			t.Errorf("%s: %v (final: %t), want %q", tt.name, other, other.final, tt.why)
		}
	}
}

// Node a has its machine, and b's host gives the same machine id.
func TestCopies(t *testing.T) {
	for _, tt := range []struct {
		name    string
		a       []sighting // the later ones follow reboots
		b       sighting
		expects [2]string
		why     string // empty if b goes on
	}{
		{name: "a clone", a: []sighting{seen("m", "1", "A")}, b: seen("m", "2", "B")},
		{name: "a clone of an expected machine", a: []sighting{seen("m", "1", "A")}, b: seen("m", "2", "B"), expects: [2]string{"m", ""}},
		{name: "both expect it, and a is silent", b: seen("m", "2", "B"), expects: [2]string{"m", "m"}},
		{name: "a expects it, and is silent", b: seen("m", "2", "B"), expects: [2]string{"m", ""}, why: "node a expects"},
		{name: "a expects it, and has met another", a: []sighting{seen("x", "1", "A")}, b: seen("m", "2", "B"), expects: [2]string{"m", ""}, why: "node a expects"},
		{name: "two sshds", a: []sighting{seen("m", "1", "A")}, b: seen("m", "1", "B"), why: "one machine"},
		{name: "two sshds after a reboot", a: []sighting{seen("m", "1", "A"), seen("m", "2", "A")}, b: seen("m", "2", "B"), why: "its boot id"},
		{name: "a new id after a reboot", a: []sighting{seen("x", "1", "A"), seen("m", "2", "A")}, b: seen("m", "2", "A"), why: "its boot id"},
		{name: "a reboot that a has not seen", a: []sighting{seen("m", "1", "A")}, b: seen("m", "2", "A"), why: "its host key"},
		{name: "an unseen key", a: []sighting{seen("m", "1", "A")}, b: seen("m", "2", ""), why: "pin both"},
	} {
		a, b := candidate{node: "a", expects: tt.expects[0]}, candidate{node: "b", position: 1, expects: tt.expects[1]}
		m := newMachines(a, b)
		for i, now := range tt.a {
			if i == 0 {
				m.answered(now, a)
				m.assign(now.MachineID, a)
			} else {
				m.moved("a", tt.a[i-1], now)
			}
		}
		m.answered(tt.b, b)
		if why, notes := m.assign("m", b); (why == "") != (tt.why == "") || !strings.Contains(why, tt.why) || len(notes) > 0 {
			t.Errorf("%s: %q with the notes %q, want %q", tt.name, why, notes, tt.why)
		}
	}
}
