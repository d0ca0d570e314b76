package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Board is what a run is doing now, for the live view on a terminal. [Text] keeps it up to date, and any goroutine
// may read its [Board.Lines].
type Board struct {
	// Width returns the present width of the terminal, or 0.
	Width   func() int
	Colours Colours

	mu    sync.Mutex
	began time.Time
	tasks []*task // the oldest first
	// total is the number of nodes, names the width of the longest name.
	total, names int
	// ended has the nodes that are done; a verb without verdicts leaves the value empty.
	ended map[string]verdict.Verdict
	// succeeded has those of them with a good verdict, in the order in which they ended.
	succeeded []string
}

// task is an active node, or a phase of the whole run.
type task struct {
	node  string
	phase report.PhaseName
	since time.Time
	text  string
	// rollback is when the host's rollback timer runs out.
	rollback time.Time
	// builds is nil unless Nix is building.
	builds *building.Status
	// inTurn says that the node's turn was announced, so the task lasts until its result. Other tasks end with their phase.
	inTurn bool
}

// widestName keeps one long name from pushing the text of all lines off the screen.
const widestName = 24

func (b *Board) update(r report.Record) {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case r.Run != nil:
		b.began = r.Run.Time
		if r.Run.Source != settings.KeyNodes {
			b.tasks = []*task{{phase: report.Evaluate, since: b.began}}
		}
	case r.Plan != nil:
		b.total = len(r.Plan.Nodes)
		for _, node := range r.Plan.Nodes {
			b.names = min(max(b.names, len(node)), widestName)
		}
	case r.Announce != nil:
		b.remove("")
		b.tasks = append(b.tasks, &task{node: r.Announce.Node, phase: report.Connect, since: r.Announce.Time, inTurn: true})
	case r.Progress != nil:
		b.progress(*r.Progress)
	case r.Phase != nil:
		if i := b.find(r.Phase.Node, r.Phase.Name); i >= 0 && !b.tasks[i].inTurn {
			b.tasks = slices.Delete(b.tasks, i, i+1)
		} else if i >= 0 {
			b.tasks[i].phase, b.tasks[i].text = r.Phase.Name, cmp.Or(r.Phase.Detail, "done")
			b.tasks[i].builds = nil
		}
	case r.Result != nil:
		b.end(r.Result.Node, r.Result.Verdict)
	case r.LateFailure != nil:
		b.end(r.LateFailure.Node, r.LateFailure.Verdict)
	case r.Status != nil:
		b.end(r.Status.Node, "")
	case r.Generations != nil:
		b.end(r.Generations.Node, "")
	case r.Facts != nil:
		b.end(r.Facts.Node, "")
	case r.Planned != nil:
		b.end(r.Planned.Node, "")
	case r.Exec != nil:
		b.end(r.Exec.Node, "")
	}
}

func (b *Board) progress(p report.Progress) {
	switch i := b.find(p.Node, p.Phase); {
	case p.Verdict != "":
		b.end(p.Node, p.Verdict)
	case p.Builds != nil && p.Meter:
		b.showBuilds(p)
	case isFromNix(p), p.Builds != nil:
	case isPlanMeter(p) && p.Done == p.Total:
		b.remove("")
	case i >= 0 && !p.RollbackAt.IsZero():
		b.tasks[i].rollback = p.RollbackAt
	case i >= 0:
		if p.Begins {
			b.tasks[i].since, b.tasks[i].rollback = p.Time, time.Time{}
		}
		b.tasks[i].phase, b.tasks[i].text = p.Phase, p.Text
		if p.FromHost || p.FromStep {
			b.tasks[i].text = "| " + p.Text
		}
	case p.Node == "", p.Begins && (p.Phase == report.Copy || p.Phase == report.Build): // a host can build for a plan
		b.tasks = append(b.tasks, &task{node: p.Node, phase: p.Phase, since: p.Time, text: p.Text})
	}
}

func (b *Board) find(node string, phase report.PhaseName) int {
	return slices.IndexFunc(b.tasks, func(t *task) bool { return t.node == node && t.machine() == "" && (node != "" || t.phase == phase) })
}

func (b *Board) remove(node string) {
	b.tasks = slices.DeleteFunc(b.tasks, func(t *task) bool { return t.node == node })
}

func (b *Board) end(node string, v verdict.Verdict) {
	if b.ended == nil {
		b.ended = map[string]verdict.Verdict{}
	}
	b.ended[node] = v
	b.succeeded = slices.DeleteFunc(b.succeeded, func(name string) bool { return name == node })
	if v != "" && v.Good() {
		b.succeeded = append(b.succeeded, node)
	}
	b.remove(node)
}

// Lines returns a line for each task, the rows of its builds, and a last one for the whole run. If they are too many, the oldest tasks stay: a
// node that hangs is soon among them.
func (b *Board) Lines(now time.Time, most int, interrupted bool) []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	age := func(t time.Time) string { return max(0, now.Sub(t)).Truncate(time.Second).String() }
	var lines []string
	shown := max(0, min(len(b.tasks), most-1))
	rows := b.buildRows(now, most-1-shown)
	for _, t := range b.tasks[:shown] {
		text := headline(t.text)
		if left := t.rollback.Sub(now).Round(time.Second); left > 0 {
			text = b.Colours.Unknown("rollback in "+left.String()) + "  " + text
		}
		line := fmt.Sprintf("%-8s %5s  %s", t.phase, age(t.since), text)
		if t.node != "" {
			line = fmt.Sprintf("%-*s  %s", b.names, report.Printable(t.node), line)
		}
		lines = append(append(lines, line), rows[t]...)
	}
	switch {
	case interrupted:
		return append(lines, b.Colours.Unknown("stopping")+": a running switch continues and may roll back; Ctrl-C again quits now")
	case b.total == 0:
		return lines
	}
	classes := map[verdict.Class]int{}
	for _, v := range b.ended {
		if v != "" {
			classes[v.Row().Class]++
		}
	}
	whole := fmt.Sprintf("%d of %d done", len(b.ended), b.total)
	// Until a node's turn, only the tasks above can say how far the nodes are.
	hasOnlyWholeTasks := len(b.tasks) > 0 && !slices.ContainsFunc(b.tasks, func(t *task) bool { return t.node != "" })
	if len(b.ended) == 0 && hasOnlyWholeTasks {
		whole = report.Counted(b.total, "node")
	}
	if n := classes[verdict.Failed]; n > 0 {
		whole += ", " + b.Colours.Bad(fmt.Sprint(n, " failed"))
	}
	if n := classes[verdict.Open]; n > 0 {
		whole += ", " + b.Colours.Unknown(fmt.Sprint(n, " unknown"))
	}
	if n := len(b.tasks) - shown; n > 0 {
		whole += fmt.Sprintf(", %d more running", n)
	}
	return append(lines, whole+", "+age(b.began)+clause(b.Colours.Good("succeeded:"), report.Printable(NodeSpans(b.succeeded))))
}

// verdictLine is the line that a finished node leaves above the view. Only its reason is cut to fit.
func (b *Board) verdictLine(node, word, reason string) string {
	line := fmt.Sprintf("%-*s  %s", b.names, report.Printable(node), word)
	if width := b.Width(); width > 0 {
		reason = ansi.Truncate(reason, max(0, width-3-ansi.StringWidth(line)), "…")
	}
	return strings.TrimSpace(line + "  " + reason)
}

// headline is the first line of a text, printable and without tabs. Nix can have "error:" alone in it, so a line
// that ends with a colon gets a sign that there is more.
func headline(text string) string {
	first, _, more := strings.Cut(strings.TrimSpace(text), "\n")
	if more && strings.HasSuffix(first, ":") {
		first += " …"
	}
	return strings.ReplaceAll(report.Printable(first), "\t", " ")
}
