package cli

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func TestNoDeployWaitsForItsReader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, w := io.Pipe()
		out, read := newOutput(Process{Stdout: w, Stderr: w}, true, false, false), make(chan []byte)
		out.backlog.start()
		for range 1000 {
			out.emit(report.Record{Progress: &report.Progress{Node: "web", Text: "a line"}})
		}
		go func() { // only now
			text, _ := io.ReadAll(r)
			read <- text
		}()
		err := out.exit(summarize(t.Context(), out, []report.Result{}))
		_ = w.Close()
		if lines := strings.Split(string(<-read), "\n"); err != nil || len(lines) != 1002 || !strings.HasPrefix(lines[1000], `{"summary"`) {
			t.Errorf("%v, %d lines", err, len(lines))
		}
	})
}

func TestFullBacklogKeepsResults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b backlog
		b.start()
		reads, lines, results := make(chan struct{}), 0, 0
		b.add(0, func() { <-reads })
		line := report.Record{Progress: &report.Progress{Text: strings.Repeat("x", 1<<20)}}
		for range 1000 {
			b.add(dispensable(line), func() { lines++ })
			b.add(dispensable(report.Record{Result: &report.Result{}}), func() { results++ })
		}
		close(reads)
		if b.drain(); results != 1000 || lines != maxBacklog>>20-1 || b.dropped != 1000-lines {
			t.Errorf("%d results and %d lines were shown, %d dropped", results, lines, b.dropped)
		}
	})
}
