package report

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
)

// Log sends out the records of one node. Several goroutines may use it.
type Log struct {
	Node string
	// Warnings are notes for each phase and result.
	Warnings []string
	Send     func(Record)
	// Withholds leaves out what the host and the steps print.
	Withholds bool

	printed atomic.Int64
}

// Emit sends a record out.
func (l *Log) Emit(r Record) {
	switch {
	case len(l.Warnings) == 0:
	case r.Phase != nil:
		r.Phase.Notes = slices.Concat(r.Phase.Notes, l.Warnings)
	case r.Exec != nil:
		r.Exec.Notes = slices.Concat(r.Exec.Notes, l.Warnings)
	case r.Result != nil:
		r.Result.Notes = r.Result.Notes.Add(l.Warnings...)
	}
	l.Send(r)
}

// Begins says that a phase begins; step is empty unless the phase takes one.
func (l *Log) Begins(phase PhaseName, step string) {
	l.Send(Record{Progress: &Progress{Time: time.Now(), Node: l.Node, Phase: phase, Text: step, Begins: true}})
}

// Line passes on a line of a phase.
func (l *Log) Line(phase PhaseName, text string) { l.Say(Progress{Phase: phase, Text: text}) }

// Doing says what a phase is doing now, where the result will say how that ended.
func (l *Log) Doing(phase PhaseName, text string) {
	l.Say(Progress{Phase: phase, Text: text, Transient: true})
}

// Countdown says how long the host's rollback timer still runs; 0 says that it has stopped.
func (l *Log) Countdown(phase PhaseName, left time.Duration) {
	l.Say(Progress{Phase: phase, RollbackAt: time.Now().Add(left), Meter: true})
}

// Meter says how far a phase is, or what it still waits for.
func (l *Log) Meter(phase PhaseName, text string) {
	l.Say(Progress{Phase: phase, Text: text, Meter: true})
}

// FromHost passes on what the host prints.
func (l *Log) FromHost(phase PhaseName) *Lines {
	return &Lines{Line: func(text string) { l.Say(Progress{Phase: phase, Text: text, FromHost: true}) }}
}

// progressLimit bounds the progress of one node, in bytes. Each line that a host prints becomes a
// record, and readers of the stream may keep them.
const progressLimit = 64 << 20

// Say sends out progress.
func (l *Log) Say(p Progress) {
	const record = 200 // what a line takes beside its text
	now := l.printed.Add(int64(len(p.Text)) + record)
	if before := now - int64(len(p.Text)) - record; before > progressLimit || l.Withholds && (p.FromHost || p.FromStep) {
		return
	}
	if now > progressLimit {
		p.Text, p.FromHost, p.FromStep = "this node printed more than "+bytesize.Text(progressLimit)+"; deploy-ssh leaves out the rest", false, false
	}
	p.Time, p.Node = time.Now(), l.Node
	l.Send(Record{Progress: &p})
}
