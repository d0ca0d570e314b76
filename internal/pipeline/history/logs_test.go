package history

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestEachPhaseKeepsTheEndOfItsOwnLog(t *testing.T) {
	var l logs
	for i := range maxLog {
		l.add(report.Progress{Node: "db", Phase: report.Switch, Text: fmt.Sprint("line ", i), FromHost: true})
	}
	l.add(report.Progress{Node: "web", Phase: report.Switch, Text: "setting up /etc...", FromHost: true})
	l.add(report.Progress{Node: "web", Phase: report.Switch, Text: "a message of ours"})
	l.add(report.Progress{Node: "web", Phase: report.Finalize, Text: "updating GRUB 2 menu...", FromHost: true})
	for _, want := range []string{"setting up /etc...", ""} {
		if got := l.attach(report.Phase{Node: "web", Name: report.Switch}).Output; got != want {
			t.Errorf("web: %q, want %q", got, want)
		}
	}
	got := l.attach(report.Phase{Node: "db", Name: report.Switch}).Output
	if len(got) > maxLog || !strings.HasPrefix(got, "line ") || !strings.HasSuffix(got, fmt.Sprint("line ", maxLog-1)) {
		t.Errorf("db: %d bytes: %.40q", len(got), got)
	}
}

func TestHostsCannotFillAReport(t *testing.T) {
	tooltest.Slow(t)
	var l logs
	size := 0
	for range 1000 {
		l.add(report.Progress{Text: strings.Repeat("\x01", maxLog-1), FromHost: true})
		text, _ := line(l.attach(report.Phase{}))
		size += len(text)
	}
	if size > MaxBytes {
		t.Errorf("%d bytes; nobody reads a report of more than %d", size, MaxBytes)
	}
}
