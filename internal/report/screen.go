package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// brevity says how much a summary leaves out. Each one includes those before it.
type brevity int

const (
	// long has a table of all nodes, and everything about each.
	long brevity = iota
	// short has no table and no traces of Nix, and explains a verdict only if the host may have changed.
	short
	// folded names the good nodes of one verdict together.
	folded
	// terse leaves out empty lines, commands that come again below, and the general sentences about
	// a verdict that has commands.
	terse
	// sampled shows one of several similar texts, and the beginning of a long list of nodes. It leaves
	// out quoted log lines.
	sampled
	// clipped has only the first line of the reason for a host that was not changed. Errors of Nix stay whole.
	clipped
)

// screenRows is the height of a small terminal, without the row of the prompt.
const screenRows = 23

// screen lays out what a run prints last.
type screen struct {
	// width is 0 for lines of any length.
	width   int
	colours Colours
	brevity brevity
	// names is the width of the column of nodes.
	names int
	// longForm and home are those of [Text].
	longForm, home string
}

func (t *Text) screen() screen {
	return screen{width: t.Width, colours: t.OutColours, longForm: t.LongForm, home: t.Home}
}

// resultsText is the summary of a deploy. A terminal gets the fullest short form that fits a small
// screen. A log gets the long form, because the run's report may be gone when somebody reads it.
func (t *Text) resultsText(sum Summary) string {
	s := t.screen()
	if t.Width == 0 || t.Verbose {
		return s.summary(t.results, Done(t.goal), sum)
	}
	briefest := clipped
	if t.LongForm == "" {
		briefest = folded
	}
	for s.brevity = short; ; s.brevity++ {
		if text := s.summary(t.results, Done(t.goal), sum); s.brevity == briefest || height(text, s.width) <= screenRows {
			return "\n" + text
		}
	}
}

func (s screen) summary(results []Result, done string, sum Summary) string {
	var good, bad []Result
	for _, r := range results {
		s.names = max(s.names, columns(r.Node))
		if r.Verdict.Good() {
			good = append(good, r)
		} else if s.brevity == long {
			bad = append(bad, r)
		} else {
			bad = append(bad, withoutRepeats(r))
		}
	}
	var parts []string
	list := s.list
	if s.brevity == long {
		parts = append(parts, s.table(results), s.sharedChanges(good)+s.notes("", good))
	} else {
		parts = append(parts, s.successes(good))
		list = someNodes
	}
	groups := byAdvice(bad)
	for i, group := range groups {
		parts = append(parts, s.failure(group, slices.Concat(groups[i+1:]...)))
	}
	sum.FailedBy = GroupByVerdict(results)
	end, between := endingWith(len(results), len(good), done, sum, list), "\n"
	if s.brevity >= terse {
		end, between = end+"\nfull details: "+s.longForm, ""
	}
	parts = append(parts, flow("", end, "", s.width))
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), between)
}

// prose is the width of our own sentences. They are wrapped in a log, too; reasons and notes are not, so that grep finds them.
func (s screen) prose() int { return cmp.Or(s.width, 80) }

// table has a row for each node, in list order.
func (s screen) table(results []Result) string {
	rows := [][]string{{"NODE", "VERDICT", "GENERATION", "TIME"}}
	for _, r := range results {
		rows = append(rows, []string{r.Node, s.verdict(r.Verdict), generations(r), duration(r.Seconds)})
		for _, p := range r.Profiles {
			rows = append(rows, []string{p.label(r.Node), s.verdict(p.Verdict), p.generations(), p.caveat()})
		}
	}
	return Table(rows, unlimited)
}

// successes names the good nodes, and says what was done to them.
func (s screen) successes(good []Result) string {
	if s.brevity >= folded {
		return s.foldedSuccesses(good) + s.notes("", good)
	}
	verdicts := 0
	for _, r := range good {
		verdicts = max(verdicts, len(r.Verdict))
	}
	var b strings.Builder
	for _, r := range good {
		head := padded(r.Node, s.names) + "  " + padded(s.verdict(r.Verdict), verdicts) + "  "
		b.WriteString(flow(head, outcomeText(r), s.under(), s.width))
		for _, line := range s.changeLines(r) {
			b.WriteString(flow(s.under(), line, s.under()+"  ", s.width))
		}
		if len(good) == 1 {
			b.WriteString(s.notes(s.under(), good))
		}
		b.WriteString(Table(s.profileRows(r), s.width))
	}
	if len(good) > 1 {
		b.WriteString(s.notes("", good))
	}
	return b.String()
}

// foldedSuccesses names the good nodes of one verdict together.
func (s screen) foldedSuccesses(good []Result) string {
	var verdicts []shared
	for _, r := range good {
		verdicts = share(verdicts, r.Node, string(r.Verdict), "")
	}
	var b strings.Builder
	for _, v := range verdicts {
		head := fmt.Sprintf("%d %s: ", len(v.nodes), s.verdict(verdict.Verdict(v.key)))
		b.WriteString(flow(head, someNodes(v.nodes), "  ", s.width))
	}
	if s.brevity < terse {
		b.WriteString(s.sharedChanges(good))
	}
	return b.String()
}

// notes shows each note once. Below the nodes' own line, which under indents, it names the nodes only if some
// don't have the note.
func (s screen) notes(under string, results []Result) string {
	var b strings.Builder
	for _, text := range s.noteTexts(results, "note: ", under == "") {
		b.WriteString(flow(under, text, under+"  ", s.width))
	}
	return b.String()
}

// noteTexts has each note of the results once, after word. The nodes come first if named is set, or if some lack the note.
func (s screen) noteTexts(results []Result, word string, named bool) (texts []string) {
	var notes []shared
	for _, r := range results {
		for _, note := range r.Notes {
			notes = share(notes, r.Node, s.key(r.Node, note), note)
		}
	}
	for _, n := range notes {
		text := word + n.text
		switch {
		case n.varies:
			text = n.nodes[0] + ": " + text + "\nsimilar: " + s.list(n.nodes[1:])
		case named || len(n.nodes) < len(results):
			text = s.list(n.nodes) + ": " + text
		}
		texts = append(texts, text)
	}
	return texts
}

// key is equal for the texts that are shown as one.
func (s screen) key(node, text string) string {
	if s.brevity >= sampled {
		return gist(node, text)
	}
	return text
}

func (s screen) list(nodes []string) string {
	if s.brevity >= sampled {
		return someNodes(nodes)
	}
	return strings.Join(nodes, ", ")
}

func (s screen) verdict(v verdict.Verdict) string { return s.colours.Of(v, string(v)) }
