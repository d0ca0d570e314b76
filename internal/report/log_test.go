package report

import (
	"strings"
	"testing"
)

// A host that prints without end doesn't make records without end.
func TestProgressIsBounded(t *testing.T) {
	size, last := 0, ""
	log := &Log{Send: func(r Record) { size, last = size+len(r.Progress.Text), r.Progress.Text }}
	lines := log.FromHost(Switch)
	text := []byte(strings.Repeat(strings.Repeat("x", 1000)+"\n", 100))
	for range 2 * progressLimit / len(text) {
		_, _ = lines.Write(text)
	}
	if size == 0 || size > progressLimit || !strings.Contains(last, "leaves out the rest") {
		t.Errorf("%d bytes came, the last of them %q", size, last)
	}
}
