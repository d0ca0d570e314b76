package fleet

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// A host that prints without end doesn't make records without end.
func TestProgressIsBounded(t *testing.T) {
	size, last := 0, ""
	f := &Fleet{Emit: func(r report.Record) { size, last = size+len(r.Progress.Text), r.Progress.Text }}
	d := &deployment{access: access{fleet: f, node: nodemap.Node{Name: "a"}}}
	lines := d.lines(report.Switch, true)
	text := []byte(strings.Repeat(strings.Repeat("x", 1000)+"\n", 100))
	for range 2 * progressLimit / len(text) {
		_, _ = lines.Write(text)
	}
	if size == 0 || size > progressLimit || !strings.Contains(last, "leaves out the rest") {
		t.Errorf("%d bytes came, the last of them %q", size, last)
	}
}
