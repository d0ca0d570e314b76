package fleet

import (
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
)

// weakenedPinNote names the settings that weaken the pinned host key; nil if none do or there is no
// pin.
func (a *access) weakenedPinNote() []string {
	if id := a.identity(); id != nil && len(id.Weakened) > 0 {
		return []string{"the pinned host key is weakened by " + strings.Join(id.Weakened, ", ")}
	}
	return nil
}

// emit sends a record out. Every record of a node with a weakened pin says so.
func (a *access) emit(r report.Record) {
	if note := a.weakenedPinNote(); note != nil {
		if r.Phase != nil {
			r.Phase.Notes = slices.Concat(r.Phase.Notes, note)
		}
		if r.Exec != nil {
			r.Exec.Notes = slices.Concat(r.Exec.Notes, note)
		}
		if r.Result != nil {
			r.Result.Notes = slices.Concat(r.Result.Notes, note)
		}
	}
	a.fleet.emit(r)
}

// lines passes on what a program or the host prints, as progress.
func (d *deployment) lines(phase report.PhaseName, fromHost bool) *report.Lines {
	return &report.Lines{Line: func(text string) { d.progress(phase, text, fromHost) }}
}

// keptOutput is how many bytes of a step's output its record has.
const keptOutput = 8 << 10

// stepOutput passes on what the command of a step prints, and keeps its end for the step's record.
func (d *deployment) stepOutput(phase report.PhaseName, step nodemap.Step) *report.Lines {
	d.stepping.printed = child.Tail{Limit: keptOutput}
	return &report.Lines{Line: func(text string) {
		_, _ = d.stepping.printed.Write([]byte(text + "\n"))
		d.say(report.Progress{Phase: phase, Text: text, FromHost: !step.OnDeployer(), FromStep: step.OnDeployer()})
	}}
}

// takePrinted returns what a step has printed, once.
func (d *deployment) takePrinted() string {
	text := strings.TrimRight(strings.ToValidUTF8(d.stepping.printed.Text(), "�"), "\n")
	d.stepping.printed = child.Tail{}
	return text
}

// progressLimit bounds the progress of one node, in bytes. Each line that a host prints becomes a
// record, and readers of the stream may keep them.
const progressLimit = 64 << 20

// progress passes on a line of a phase. Several goroutines may call it.
func (d *deployment) progress(phase report.PhaseName, text string, fromHost bool) {
	d.say(report.Progress{Phase: phase, Text: text, FromHost: fromHost})
}

// meter says how far a phase is, or what it still waits for.
func (d *deployment) meter(phase report.PhaseName, text string) {
	d.say(report.Progress{Phase: phase, Text: text, Meter: true})
}

// begins says that a phase begins; step is empty unless the phase takes one.
func (d *deployment) begins(phase report.PhaseName, step string) {
	d.fleet.emit(report.Record{Progress: &report.Progress{Time: time.Now(), Node: d.node.Name, Phase: phase, Text: step, Begins: true}})
}

func (d *deployment) say(p report.Progress) {
	const record = 200 // what a line takes beside its text
	now := d.printed.Add(int64(len(p.Text)) + record)
	if before := now - int64(len(p.Text)) - record; before > progressLimit {
		return
	}
	if now > progressLimit {
		p.Text, p.FromHost, p.FromStep = "this node printed more than "+bytesize.Text(progressLimit)+"; deploy-ssh leaves out the rest", false, false
	}
	p.Time, p.Node = time.Now(), d.node.Name
	d.fleet.emit(report.Record{Progress: &p})
}
