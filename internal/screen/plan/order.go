package plan

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file shows the order of the rollout.

const (
	// mostInOrder bounds the names in a list, and mostOrderRows the rows, unless all is shown. A recap has fewOrderRows.
	mostInOrder   = 8
	mostOrderRows = 10
	fewOrderRows  = 4
	// shortestSeries is how many similar steps share a row.
	shortestSeries = 4
)

// ShowsOrder reports whether a canary, a dependency or a limit shapes the order of the nodes, so that their plan shows it.
func ShowsOrder(all []report.Planned) bool {
	turns := withTurns(all)
	neverStarts := slices.ContainsFunc(turns, func(n report.Planned) bool { return n.Turn.Never != "" })
	return neverStarts || (len(turns) > 1 && slices.ContainsFunc(turns, func(n report.Planned) bool { return n.Turn.IsShaped() }))
}

func withTurns(all []report.Planned) []report.Planned {
	return lists.Filter(all, func(n report.Planned) bool { return n.Turn != nil })
}

// orderRow is a step, a series of steps, or the nodes that never start.
type orderRow struct{ label, text string }

func (v *planView) orderText() string {
	rows := v.orderRows()
	if len(rows) == 0 {
		return ""
	}
	width := 0
	for _, r := range rows {
		width = max(width, screen.Columns(r.label))
	}
	var b strings.Builder
	b.WriteString("Order:\n")
	for _, r := range rows {
		b.WriteString(screen.Flow("  "+screen.Padded(r.label, width+2), report.Printable(r.text), strings.Repeat(" ", width+4), v.on.Width))
	}
	return b.String() + "\n"
}

// orderBlocks is the order in Markdown.
func (v *planView) orderBlocks() []string {
	var body strings.Builder
	for _, r := range v.orderRows() {
		fmt.Fprintf(&body, "- **%s** %s\n", screen.MarkdownText(r.label), screen.MarkdownText(r.text))
	}
	if body.Len() == 0 {
		return nil
	}
	return []string{"**Order**\n\n" + body.String() + "\n"}
}

func (v *planView) orderRows() (rows []orderRow) {
	if v.Compared != "" || !ShowsOrder(v.all) {
		return nil
	}
	turns := withTurns(v.all)
	starting := lists.Filter(turns, func(n report.Planned) bool { return n.Turn.Never == "" })
	slices.SortFunc(starting, func(a, b report.Planned) int { return a.Turn.Place - b.Turn.Place })
	steps := report.GroupBy(starting, func(n report.Planned) int { return n.Turn.Step })
	most := mostOrderRows
	if v.cut.recap {
		most = fewOrderRows
	}
	for len(steps) > 0 {
		count := v.seriesLength(steps)
		label := stepNumbers(steps[:count])
		switch {
		case !v.All && len(rows) == most-1 && count < len(steps):
			count = len(steps)
			v.short = true
			rows = append(rows, orderRow{stepNumbers(steps), v.inOrder(plannedNames(slices.Concat(steps...)))})
		case count > 1:
			rows = append(rows, orderRow{label, v.seriesText(steps[:count])})
		default:
			rows = append(rows, orderRow{label, v.stepText(steps[0])})
		}
		steps = steps[count:]
	}
	for _, same := range report.GroupBy(turns, func(n report.Planned) string { return n.Turn.Never }) {
		if why := same[0].Turn.Never; why != "" {
			rows = append(rows, orderRow{"never", v.inOrder(plannedNames(same)) + ": " + why})
		}
	}
	return rows
}

// seriesLength is how many of the first steps share a row, because they differ only in their nodes.
func (v *planView) seriesLength(steps [][]report.Planned) int {
	continues := func(step []report.Planned) bool {
		return len(step) == len(steps[0]) && !step[0].Turn.IsCanary && slices.Equal(rulesOf(step), rulesOf(steps[0]))
	}
	count := 0
	for count < len(steps) && continues(steps[count]) {
		count++
	}
	if v.All || count < shortestSeries {
		return 1
	}
	return count
}

func (v *planView) seriesText(steps [][]report.Planned) string {
	pace := "one at a time"
	if len(steps[0]) > 1 {
		pace = fmt.Sprintf("%d at a time", len(steps[0]))
	}
	return v.inOrder(plannedNames(slices.Concat(steps...))) + ": " + pace + bracketed(strings.Join(rulesOf(steps[0]), "; "))
}

// stepText names the nodes that go together, and says whom they wait for.
func (v *planView) stepText(step []report.Planned) string {
	text := v.inOrder(plannedNames(step))
	switch {
	case step[0].Turn.IsCanary && len(step) == 1:
		text += " (canary)"
	case step[0].Turn.IsCanary:
		text += " (canaries)"
	}
	var waits []string
	for _, rule := range rulesOf(step) {
		waitsBy := func(n report.Planned) []string {
			i := slices.IndexFunc(n.Turn.Waits, func(w rollout.Wait) bool { return w.Rule == rule })
			if i < 0 {
				return nil
			}
			return n.Turn.Waits[i].Nodes
		}
		waiting := lists.Filter(step, func(n report.Planned) bool { return waitsBy(n) != nil })
		for _, same := range report.GroupBy(waiting, func(n report.Planned) string { return strings.Join(waitsBy(n), " ") }) {
			wait := fmt.Sprintf("after %s (%s)", v.inOrder(waitsBy(same[0])), rule)
			if len(same) < len(step) {
				wait = v.inOrder(plannedNames(same)) + " " + wait
			}
			waits = append(waits, wait)
		}
	}
	const mostWaits = 4
	if !v.All && len(waits) > mostWaits {
		v.short = true
		waits = append(waits[:mostWaits], "…")
	}
	if len(waits) == 0 {
		return text
	}
	return text + ": " + strings.Join(waits, "; ")
}

// inOrder names nodes without sorting them.
func (v *planView) inOrder(names []string) string {
	if v.All {
		return strings.Join(names, ", ")
	}
	v.short = v.short || len(names) > mostInOrder
	return lists.Some(names, mostInOrder, mostInOrder-1)
}

func rulesOf(step []report.Planned) (rules []string) {
	for _, n := range step {
		rules = lists.Union(rules, lists.Map(n.Turn.Waits, func(w rollout.Wait) string { return w.Rule }))
	}
	return rules
}

func stepNumbers(steps [][]report.Planned) string {
	first, last := steps[0][0].Turn.Step, steps[len(steps)-1][0].Turn.Step
	if first == last {
		return strconv.Itoa(first)
	}
	return fmt.Sprintf("%d-%d", first, last)
}

func plannedNames(all []report.Planned) []string {
	return lists.Map(all, func(n report.Planned) string { return n.Node })
}
