package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// PlanForm says how a plan is shown. With the zero value a terminal gets a short form with diffs, and a log a long one without.
type PlanForm struct {
	// All leaves nothing out.
	All      bool
	Markdown bool
	Diffs    Diffs
	// Prompt says that a question follows, so the last screen must be enough to answer it.
	Prompt bool
}

// Diffs says where the texts of files appear. Files in the store hold tokens more often than they should.
type Diffs int

const (
	DiffsOnTerminal Diffs = iota
	AllDiffs
	NoDiffs
)

// cut says what a form of a plan leaves out.
type cut struct {
	// packages and files bound each list of a section.
	packages, files int
	// details leaves out those of all nodes, if there are several, and the files that packages bring.
	details bool
	// table has one row for all nodes with the same plan.
	table bool
	// minor leaves out the packages and tallies of all sections but the first. The table counts packages.
	minor bool
}

// mostNamed is how many packages of each kind, and how many files, the longest form names.
const mostNamed = 40

// cuts are the forms from long to short. None leaves out a warning, a step, a secret or an alert.
var cuts = []cut{
	{packages: mostNamed, files: mostNamed},
	{packages: mostNamed, files: mostNamed, details: true, table: true},
	{packages: 20, files: 12, details: true, table: true},
	{packages: 12, files: 8, details: true, table: true},
	{packages: 6, files: 4, details: true, table: true, minor: true},
	{packages: 3, files: 2, details: true, table: true, minor: true},
}

// planView lays out the plans of all nodes.
type planView struct {
	PlanForm
	on       screen
	all      []Planned
	sum      Summary
	sections []*section
	// failed are the nodes of which only a verdict is known.
	failed         []Result
	changing, good int

	cut cut
	// diffs has the diffs that are shown, laid out.
	diffs map[*common]string
	// shown are the files that the last layout has named, and short is set if it has left something out.
	shown []*common
	short bool
}

// plansText is the end of a plan's output.
func (t *Text) plansText(s Summary) string {
	form := t.Plans
	form.All = form.All || t.Verbose
	return form.text(t.planned, s, t.screen())
}

// text shows what would change, then a table of all nodes. Only single words and lines to paste may be longer than the width.
func (f PlanForm) text(all []Planned, s Summary, on screen) string {
	terminal := on.width > 0 && !f.Markdown
	if !terminal {
		on.width, on.colours = defaultWidth, false
	}
	if f.Diffs == DiffsOnTerminal && !terminal {
		f.Diffs = NoDiffs
	}
	v := &planView{PlanForm: f, on: on, all: all, sum: s, cut: cuts[0]}
	v.sort()
	rows := func(text string) int { return height(text, on.width) }
	switch {
	case f.All:
		v.cut = cut{packages: unlimited, files: unlimited}
	case f.Markdown:
		return v.fit(v.markdown, func(text string) int { return len(text) }, longestComment, longestComment/2)
	case f.Diffs == AllDiffs:
		v.cut.files = unlimited
	case terminal && v.changing > 1:
		return v.fit(v.plain, rows, 2*screenRows, screenRows/2)
	case terminal:
		return v.fit(v.plain, rows, 4*screenRows, 2*screenRows)
	}
	layout := v.plain
	if f.Markdown {
		layout = v.markdown
	}
	return v.fit(layout, nil, 0, 0)
}

// wholeDiffs reports whether diffs have all their context.
func (f PlanForm) wholeDiffs() bool { return f.All || f.Diffs == AllDiffs }

// sort makes the sections.
func (v *planView) sort() {
	var pages []*page
	for _, n := range v.all {
		p := &page{node: n, width: v.on.width, wholeDiffs: v.wholeDiffs()}
		switch {
		case n.Verdict == "":
			v.changing++
			p.changing(n, v.All)
		case n.Verdict == verdict.Updated:
			v.changing++
			p.remarks(n)
		case n.Verdict == verdict.Unchanged:
			v.good++
			p.remarks(n)
		case n.Now == nil && len(n.Steps) == 0:
			v.failed = append(v.failed, Result{Node: n.Node, Verdict: n.Verdict, Meaning: n.Meaning, Reason: n.Reason, Notes: n.Warnings, Next: n.Next, Commands: n.Commands})
		default:
			p.refused(n)
		}
		if p.what != "" || len(p.entries) > 0 {
			pages = append(pages, p)
		}
	}
	v.sections = sections(pages)
}

// fit returns the longest form that leaves room for all diffs or, short of the first form, for some. It fills the rest with them: small
// ones first, and those of packages last. Without a size there is room for all.
func (v *planView) fit(layout func() string, size func(string) int, room, forDiffs int) string {
	rows := map[*common][]string{}
	measure := func(rows []string) int { return size(strings.Join(rows, "")) }
	var left int
	for i := 0; ; i++ {
		text, wanted := layout(), 0
		for _, c := range v.shown {
			if rows[c] == nil && c.diff != "" && v.Diffs != NoDiffs {
				rows[c] = v.diffRows(c)
			}
			if size != nil && c.file.Package == "" {
				wanted += measure(rows[c])
			}
		}
		if size == nil {
			break
		}
		if left = room - size(text); left >= wanted || i > 0 && left >= forDiffs || i+1 == len(cuts) {
			break
		}
		v.cut = cuts[i+1]
	}
	slices.SortStableFunc(v.shown, func(a, b *common) int {
		return cmp.Or(cmp.Compare(a.file.Package, b.file.Package), len(rows[a])-len(rows[b]))
	})
	v.diffs = map[*common]string{}
	const fewest = 6
	for _, c := range v.shown {
		shown := rows[c]
		if size != nil && measure(shown) > left {
			n := 0
			for used := 2 * measure(shown[:min(1, len(shown))]); n < len(shown) && used < left; n++ {
				used += measure(shown[n : n+1])
			}
			if n <= fewest || v.Markdown {
				continue
			}
			shown = append(shown[:n-1:n-1], fmt.Sprintf("%s… and %d more lines (-v)\n", diffIndent, len(shown)-n+1))
		}
		if v.diffs[c] = strings.Join(shown, ""); size != nil {
			left -= measure(shown)
		}
	}
	return layout()
}

func (v *planView) diffRows(c *common) []string {
	context := 3
	switch {
	case v.Markdown:
		return []string{PrintableLines(c.diff)}
	case v.wholeDiffs():
		context = unlimited
	case v.changing > 1:
		context = 1
	}
	return diffRows(c.diff, v.on.width, v.on.colours, context)
}

// plain is the plan as text. Its end is what stays on a screen, so the alerts stand there.
func (v *planView) plain() string {
	var b strings.Builder
	v.eachSection(func(title, body string, _ []*common) { b.WriteString(flow("", title, "  ", v.on.width) + body + "\n") })
	b.WriteString(Table(v.table(), unlimited) + "\n" + v.on.failures(v.failed))
	for _, alert := range alerts(v.all) {
		for line := range strings.Lines(flow("! ", alert, "  ", v.on.width)) {
			b.WriteString(v.on.colours.Unknown(strings.TrimSuffix(line, "\n")) + "\n")
		}
	}
	return b.String() + flow("", strings.TrimPrefix(v.hint()+"\n"+v.ending(), "\n"), "", v.on.width)
}

// hint says how to see what the last layout lacks.
func (v *planView) hint() string {
	hidden := slices.ContainsFunc(v.shown, func(c *common) bool { return c.diff != "" && v.diffs[c] == "" })
	switch {
	case hidden && v.Diffs == NoDiffs && v.short:
		return "-v shows all changes, and --diff the lines that change"
	case hidden && v.Diffs == NoDiffs:
		return "--diff shows the lines that change"
	case hidden:
		return "-v shows all changes, and the lines of the files with …"
	case v.short:
		return "-v shows all changes"
	}
	return ""
}

// eachSection lays out the sections that have something to say, and names the files in each.
func (v *planView) eachSection(show func(title, body string, files []*common)) {
	v.shown, v.short = nil, false
	told := map[*page]bool{}
	for i, s := range v.sections {
		from := len(v.shown)
		body := v.body(s, v.cut.minor && i > 0)
		first := s.pages[0]
		if body == "" && (s.shares || len(s.pages) > 1) {
			continue
		}
		title := fmt.Sprintf("%s (%s): %s", first.node.Node, login(first.node.User, first.node.Host)+by(first.node.Elevate), first.what)
		alike := !slices.ContainsFunc(s.pages, func(p *page) bool { return p.what != first.what })
		news := slices.ContainsFunc(s.pages, func(p *page) bool { return !told[p] })
		switch {
		case len(s.pages) > 1 && alike && news:
			title = spans(s.nodes()) + ": " + first.what
		case len(s.pages) > 1 || !news && !v.All:
			title = spans(s.nodes()) + ":"
			if !news {
				title += " also"
			}
		}
		for _, p := range s.pages {
			told[p] = told[p] || alike
		}
		show(Printable(title), body, v.shown[from:])
	}
}

// body lays out the entries of a section.
func (v *planView) body(s *section, minor bool) string {
	var b strings.Builder
	line := func(label, text string) {
		b.WriteString(flow("  "+padded(label, labelWidth), text, indent, v.on.width))
	}
	labelled := func(label, text string) { fmt.Fprintf(&b, "  %-*s%s\n", labelWidth, label, text) }
	details := v.All || len(s.pages) == 1 && !s.shares && (!v.cut.details || v.changing == 1)
	for entries := s.entries; len(entries) > 0; {
		e, run := entries[0], 1
		for run < len(entries) && entries[run].kind == e.kind && (e.kind == fileLine || e.kind == item && entries[run].label == e.label) {
			run++
		}
		switch {
		case e.kind == detail && !details, e.label == versionLabel && details && len(s.pages) == 1:
		case minor && (e.kind == item || e.kind == tally):
			v.short = true
		case e.kind == item:
			var words []string
			for _, one := range entries[:min(run, v.cut.packages)] {
				words = append(words, one.text)
			}
			if run > len(words) {
				words, v.short = append(words, fmt.Sprintf("and %d more", run-len(words))), true
			}
			labelled(e.label, commaList(words, v.on.width))
		case e.kind == fileLine:
			named := 0
			for _, one := range entries[:run] {
				if named < v.cut.files && (one.file.Package == "" || !v.cut.details) {
					if text := one.text; one.diff != "" && v.diffs[one] == "" && v.Diffs != NoDiffs && !v.Markdown {
						line(one.label, text+" …") // the hint says how to see it
					} else {
						line(one.label, text)
					}
					if named, v.shown = named+1, append(v.shown, one); !v.Markdown {
						b.WriteString(v.diffs[one])
					}
				}
			}
			if rest := entries[named:run]; len(rest) > 0 {
				v.short = true
				line("files", moreFiles(rest))
			}
		case e.kind == tally:
			line(e.label, e.tallied())
		case e.kind == laidOut:
			labelled(e.label, e.text)
		default:
			line(e.label, e.text)
		}
		entries = entries[run:]
	}
	return b.String()
}

// moreFiles counts files that are not named.
func moreFiles(rest []*common) string {
	var brought []string
	own := 0
	for _, c := range rest {
		if name := c.file.Package; name == "" {
			own++
		} else if !slices.Contains(brought, name) {
			brought = append(brought, name)
		}
	}
	var words []string
	if own > 0 {
		words = append(words, fmt.Sprintf("%d more", own))
	}
	if len(brought) > 0 {
		words = append(words, fmt.Sprintf("%d from %s", len(rest)-own, Some(brought)))
	}
	return Printable(strings.Join(words, ", and "))
}

func (c *common) tallied() string {
	switch {
	case c.most == 1:
		return "1 " + c.one
	case c.most > c.count:
		return fmt.Sprintf("%d to %d %s", c.count, c.most, c.text)
	}
	return fmt.Sprintf("%d %s", c.count, c.text)
}

// table has a row for each node, or for each plan.
func (v *planView) table() [][]string {
	rows := [][]string{{"NODE", "PLAN", "GENERATION", "PACKAGES", "SIZE", "SEND"}}
	const fewRows = 8
	nodes, joins := map[string][]string{}, v.cut.table && len(v.all) > fewRows
	for _, n := range v.all {
		word := planWord(n)
		if n.Verdict == verdict.Unchanged && len(n.LeftOut) > 0 {
			word = sameSystem
		}
		if n.Verdict != "" {
			word = v.on.colours.Of(n.Verdict, word)
		}
		row := []string{n.Node, word, plannedGenerations(n), packageCounts(n.Packages), sizeChange(n.Size), toSend(toCopy(n))}
		if nodes[word] = append(nodes[word], n.Node); !joins || len(nodes[word]) == 1 {
			rows = append(rows, row)
			continue
		}
		joint := rows[slices.IndexFunc(rows, func(r []string) bool { return r[1] == word })]
		for i := range joint {
			if joint[i] != row[i] {
				joint[i] = "varies"
			}
		}
	}
	const longestNames = 24
	for _, row := range rows[1:] {
		if names := nodes[row[1]]; joins && len(names) > 1 {
			if row[0], v.short = spans(names), true; columns(row[0]) > longestNames {
				row[0] = Counted(len(names), "node")
			}
		}
	}
	return rows
}

// ending is the last line.
func (v *planView) ending() string {
	s, leftOut := v.sum, v.all[0].LeftOut
	end := fmt.Sprintf("%d of %s would change, %d %s, in %s", v.changing, Counted(len(v.all), "node"), v.good, matching(leftOut), duration(s.Seconds))
	fails := "apply would fail on"
	if len(leftOut) > 0 { // the cause may be a rule of --untrusted, which apply doesn't have
		fails = "no plan for"
	}
	end += clause("skipped:", someNodes(s.Skipped)) + clause(fails, spans(s.Failed))
	if s.Interrupted {
		return "interrupted: " + end
	}
	return end
}
