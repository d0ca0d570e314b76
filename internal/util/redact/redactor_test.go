package redact

import (
	"testing"
)

// All output passes through here, so a line without a secret must not reach the slow patterns, which copy it.
func TestOrdinaryLinesAreNotCopied(t *testing.T) {
	r := NewRedactor(New("hunter22"))
	for _, line := range []string{"copying from https://cache.example.org", "starting getty@tty1.service", "status=0", "build && switch"} {
		if n := testing.AllocsPerRun(10, func() { r.Text(line) }); n > 0 {
			t.Errorf("%q takes %v allocations", line, n)
		}
	}
	if n := testing.AllocsPerRun(10, func() { Redactor{}.Text("\x1b[1mbuilding\x1b[m") }); n > 0 {
		t.Errorf("without secrets, a coloured line takes %v allocations", n)
	}
	if n := testing.AllocsPerRun(10, func() { Credentials("listen = 80") }); n > 0 {
		t.Errorf("a harmless setting takes %v allocations", n)
	}
}
