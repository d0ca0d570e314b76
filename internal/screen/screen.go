package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// brevity says how much a summary leaves out. Each one includes those before it.
type brevity int

const (
	// long has a table of all nodes, and everything about each.
	long brevity = iota
	// short has no table and no traces of Nix, and explains a verdict only if the host may have changed.
	short
	// folded names the good nodes of one verdict together, and quotes only the end of a step's output.
	folded
	// terse leaves out empty lines, commands that come again below, and the general sentences about
	// a verdict that has commands.
	terse
	// sampled shows one of several similar texts, and the beginning of a long list of nodes. It leaves
	// out quoted log lines.
	sampled
	// clipped has only the first line of the reason for a host that was not changed. Errors of Nix stay whole, and
	// so do the last lines of a step.
	clipped
)

// ScreenRows is the height of a small terminal, without the row of the prompt.
const ScreenRows = 23

// Layout lays out what a run prints last.
type Layout struct {
	// width is 0 for lines of any length.
	Width   int
	Colours Colours
	brevity brevity
	// names is the width of the column of nodes.
	names int
	// These are those of [Text].
	longForm, home, goal string
	rollback, verbose    bool
	// isTerminal stays false for a log that gets a width for its prose.
	isTerminal bool
}

func (t *Text) layout() Layout {
	return Layout{Width: t.Width, Colours: t.OutColours, longForm: t.LongForm, home: t.Home, goal: t.goal, rollback: t.rollback, verbose: t.Verbose, isTerminal: t.Width > 0}
}

// resultsText is the summary of a deploy. A terminal gets the fullest short form that fits a small
// screen. A log gets the long form, because the run's report may be gone when somebody reads it.
func (t *Text) resultsText(sum report.Summary) string {
	s := t.layout()
	if t.Width == 0 || t.Verbose {
		return s.summary(t.results, Done(t.goal), sum)
	}
	briefest := clipped
	if t.LongForm == "" {
		briefest = folded
	}
	for s.brevity = short; ; s.brevity++ {
		if text := s.summary(t.results, Done(t.goal), sum); s.brevity == briefest || Height(text, s.Width) <= ScreenRows {
			return "\n" + text
		}
	}
}

func (s Layout) summary(results []report.Result, done string, sum report.Summary) string {
	var good, bad []report.Result
	for _, r := range results {
		s.names = max(s.names, Columns(r.Node))
		if r.Verdict.Good() {
			good = append(good, r)
		} else if s.brevity == long {
			bad = append(bad, withoutUnitList(r))
		} else {
			bad = append(bad, withoutRepeats(s.withEndOfOutput(r)))
		}
	}
	var parts []string
	list := s.list
	if s.brevity > long {
		list = SomeNodes
	}
	switch {
	case s.goal == report.GoalBuild && builtPaths(good) != "":
		parts = append(parts, s.notes("", good)) // the paths below name the nodes
	case s.brevity == long:
		parts = append(parts, s.table(results), s.sharedChanges(good)+s.notes("", good))
	default:
		parts = append(parts, s.successes(good))
	}
	if s.brevity < terse || len(bad) == 0 {
		parts = append(parts, builtPaths(good))
	}
	groups := byAdvice(bad)
	for i, group := range groups {
		parts = append(parts, s.failure(group, slices.Concat(groups[i+1:]...)))
	}
	parts = append(parts, dangersOf(results).Text(s))
	parts = append(parts, s.undoOffer(sum.Undo))
	end, between := endingOfDeploy(results, done, sum, list), "\n"
	if s.goal == report.GoalDryActivate && len(bad) == 0 {
		end += "; nothing has changed"
	}
	if s.brevity >= terse {
		end, between = end+"\nfull details: "+s.longForm, ""
	}
	parts = append(parts, Flow("", end, "", s.Width))
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), between)
}

// builtPaths has a line for each store path that the goal build has made.
func builtPaths(results []report.Result) string {
	var rows [][]string
	for _, r := range results {
		for _, path := range r.Built {
			rows = append(rows, []string{r.Node, report.Printable(path)})
		}
	}
	return Table(rows, Unlimited)
}

// dangersOf returns the dangers of some results, without those that a failure's reason names as its likely cause.
func dangersOf(results []report.Result) (all Dangers) {
	for _, r := range results {
		all = all.With(r.Node, slices.DeleteFunc(slices.Clone(r.Dangers), func(d danger.Danger) bool { return strings.Contains(r.Reason.Whole(), d.Text) }))
	}
	return all
}

// prose is the width of our own sentences. They are wrapped in a log, too; reasons and notes are not, so that grep finds them.
func (s Layout) prose() int { return cmp.Or(s.Width, 80) }

// table has a row for each node, in list order.
func (s Layout) table(results []report.Result) string {
	rows := [][]string{{"NODE", "VERDICT", "GENERATION", "TIME"}}
	for _, r := range results {
		row := []string{r.Node, s.verdict(r.Verdict), generations(r), duration(r.Seconds)}
		if andRebooted(r) != "" {
			row = append(row, "rebooted")
		}
		rows = append(rows, row)
		for _, p := range r.Profiles {
			rows = append(rows, []string{profileLabel(p, r.Node), s.verdict(p.Verdict), profileGenerations(p), profileCaveat(p)})
		}
	}
	return Table(rows, Unlimited)
}

// successes names the good nodes, and says what was done to them.
func (s Layout) successes(good []report.Result) string {
	if s.brevity >= folded {
		return s.foldedSuccesses(good) + s.notes("", good)
	}
	verdicts := 0
	for _, r := range good {
		verdicts = max(verdicts, Columns(s.verdict(r.Verdict)))
	}
	var b strings.Builder
	for _, r := range good {
		head := Padded(r.Node, s.names) + "  " + Padded(s.verdict(r.Verdict), verdicts) + "  "
		b.WriteString(Flow(head, s.outcomeText(r), s.under(), s.Width))
		for _, line := range s.changeLines(r) {
			b.WriteString(Flow(s.under(), line, s.under()+"  ", s.changeWidth(line, r)))
		}
		if len(good) == 1 {
			b.WriteString(s.notes(s.under(), good))
		}
		b.WriteString(Table(s.profileRows(r), s.Width))
	}
	if len(good) > 1 {
		b.WriteString(s.notes("", good))
	}
	return b.String()
}

// foldedSuccesses names the good nodes of one verdict together.
func (s Layout) foldedSuccesses(good []report.Result) string {
	var b strings.Builder
	for _, same := range report.GroupBy(good, func(r report.Result) string { return string(r.Verdict) + andRebooted(r) }) {
		head := fmt.Sprintf("%d %s%s: ", len(same), s.verdict(same[0].Verdict), andRebooted(same[0]))
		b.WriteString(Flow(head, SomeNodes(report.NodesOf(same)), "  ", s.Width))
	}
	if s.brevity < terse {
		b.WriteString(s.sharedChanges(good))
	}
	return b.String()
}

// andRebooted follows a verdict that doesn't say by itself that the host has rebooted.
func andRebooted(r report.Result) string {
	if r.Rebooted && r.Verdict != verdict.Rebooted {
		return " and rebooted"
	}
	return ""
}

// notes shows each note once. Below the nodes' own line, which under indents, it names the nodes only if some
// don't have the note.
func (s Layout) notes(under string, results []report.Result) string {
	var b strings.Builder
	for _, text := range s.noteTexts(results, "note: ", under == "") {
		b.WriteString(Flow(under, text, under+"  ", s.Width))
	}
	return b.String()
}

// noteTexts has each note of the results once, after word. The nodes come first if named is set, or if some lack the note.
func (s Layout) noteTexts(results []report.Result, word string, named bool) (texts []string) {
	var notes []Shared
	for _, r := range results {
		for _, note := range r.Notes.Whole() {
			notes = Share(notes, r.Node, s.key(r.Node, note), note)
		}
	}
	for _, n := range notes {
		text := word + n.text
		switch {
		case n.varies:
			text = n.Nodes[0] + ": " + text + "\nsimilar: " + s.list(n.Nodes[1:])
		case named || len(n.Nodes) < len(results):
			text = s.list(n.Nodes) + ": " + text
		}
		texts = append(texts, text)
	}
	return texts
}

// key is equal for the texts that are shown as one.
func (s Layout) key(node, text string) string {
	if s.brevity >= sampled {
		return gist(node, text)
	}
	return text
}

func (s Layout) list(nodes []string) string {
	if s.brevity >= sampled {
		return SomeNodes(nodes)
	}
	return strings.Join(nodes, ", ")
}

func (s Layout) verdict(v verdict.Verdict) string { return s.Colours.Of(v, VerdictWord(v, s.rollback)) }

// VerdictWord is what people read for a verdict. rollback says that the run is one. Several verdicts mean that a host has
// rolled back, and differ in who started that, which the text beside the word says. A rollback that was itself undone must not
// read like one that succeeded.
func VerdictWord(v verdict.Verdict, rollback bool) string {
	switch {
	case rollback && v.Is(verdict.Undone):
		return "rollback failed"
	case v.Is(verdict.Undone), rollback && (v == verdict.Switched || v == verdict.Updated):
		return "rolled back"
	}
	return string(v)
}
