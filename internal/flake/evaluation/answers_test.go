package evaluation

import "testing"

func TestWithoutProgress(t *testing.T) {
	const mixed = "warning: a\ncopying path '/nix/store/x'\ntrace: b\n  c\nthese 2 paths\n  /nix/store/y\nbuilding '/nix/store/z.drv'...\nevaluation warning: d"
	if got, want := WithoutProgress([]byte(mixed)), "warning: a\ntrace: b\n  c\nevaluation warning: d"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// The program's own expression is part of the key.
func TestKey(t *testing.T) {
	k := Answers{parts: [][]byte{[]byte("a")}}
	if k.key("x") == k.key("y") {
		t.Error("another expression has the same key")
	}
	if other := (Answers{parts: [][]byte{[]byte("b")}}); k.key("x") == other.key("x") {
		t.Error("what an answer depends on is not in its key")
	}
}
