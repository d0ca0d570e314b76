package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Form says how a plan is shown. With the zero value a terminal gets a short form with diffs, and a log a long one without.
type Form struct {
	// All leaves nothing out.
	All      bool
	Markdown bool
	Diffs    Diffs
	// Prompt says that a question follows, so the last screen must be enough to answer it.
	Prompt bool
	// Rows is the height of the terminal that shows the question; 0 if it is unknown.
	Rows int
	// Rollback says that the plan is that of the verb rollback.
	Rollback bool
	// Compared, if not empty, says which two states the verb diff has compared, such as "From main to HEAD". No deploy follows.
	Compared string
	// BuildCommand, if not nil, returns the command that has these nodes' hosts build for a plan, or nothing if it is unknown.
	BuildCommand func(nodes []string) string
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
	// packages, files and facts bound each list of a section; 0 facts means all.
	packages, files, facts int
	// details leaves out those of all nodes, if there are several, and the files of minor interest.
	details bool
	// table has one row for all nodes with the same plan.
	table bool
	// minor leaves out the tallies and the packages of all sections but the first, except for those of services. The table counts packages.
	minor bool
	// recap leaves out the tallies, and the lines around a change.
	recap bool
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
	Form
	on       screen.Layout
	all      []report.Planned
	sum      report.Summary
	sections []*section
	// failed are the nodes of which only a verdict is known.
	failed         []report.Result
	changing, good int

	cut cut
	// isRecap is set for the shortest of the [recaps]. It joins the hosts on which a file changes, however it does, so it has no diffs.
	isRecap bool
	// diffs has the diffs that are shown, laid out.
	diffs map[*common]string
	// shown are the files that the last layout has named, and short is set if it has left something out.
	shown []*common
	short bool
}

// Show lays out what would change, then a table of all nodes. With verbose, it leaves nothing out. Only single words and lines
// to paste may be longer than the width.
func (f Form) Show(all []report.Planned, s report.Summary, on screen.Layout, verbose bool) string {
	f.All = f.All || verbose
	terminal := on.Width > 0 && !f.Markdown
	if !terminal {
		on.Width, on.Colours = screen.DefaultWidth, false
	}
	if f.Diffs == DiffsOnTerminal && !terminal {
		f.Diffs = NoDiffs
	}
	v := &planView{Form: f, on: on, all: all, sum: s, cut: cuts[0]}
	v.sort()
	switch {
	case f.All:
		v.cut = cut{packages: screen.Unlimited, files: screen.Unlimited}
	case f.Markdown:
		return v.fit(v.markdown, func(text string) int { return len(text) }, screen.LongestComment, screen.LongestComment/2)
	case f.Diffs == AllDiffs:
		v.cut.files = screen.Unlimited
	case terminal && v.changing > 1:
		return v.forPrompt(v.fit(v.plain, v.height, max(2*screen.ScreenRows, f.promptRows()), screen.ScreenRows/2))
	case terminal:
		return v.forPrompt(v.fit(v.plain, v.height, max(4*screen.ScreenRows, f.promptRows()), 2*screen.ScreenRows))
	}
	if f.Markdown {
		return v.fit(v.markdown, nil, 0, 0)
	}
	return v.forPrompt(v.fit(v.plain, nil, 0, 0))
}

func (v *planView) height(text string) int { return screen.Height(text, v.on.Width) }

// wholeDiffs reports whether diffs have all their context.
func (f Form) wholeDiffs() bool { return f.All || f.Diffs == AllDiffs }

// isSingle reports whether the plan has the short form for one host, whose title takes the place of the table.
func (v *planView) isSingle() bool { return len(v.all) == 1 && !v.All && !v.Markdown }

// sort makes the sections.
func (v *planView) sort() {
	var pages []*page
	for _, n := range v.all {
		if v.Markdown {
			n = screen.PlanForPublic(n)
		}
		if v.Prompt && n.SameBootParts && slices.ContainsFunc(v.all, wouldActivate) {
			n.NeedsReboot = nil // the deploy's result has the reminder
		}
		p := &page{node: n, width: v.on.Width, wholeDiffs: v.wholeDiffs()}
		switch {
		case n.Verdict == "":
			v.changing++
			p.changing(n, v.All)
			if v.Compared != "" {
				p.what = "changed"
			}
			if v.isSingle() {
				p.what = gist(n)
			}
		case n.Verdict == verdict.Updated:
			v.changing++
			p.remarks(n)
		case n.Verdict == verdict.Unchanged:
			v.good++
			p.remarks(n)
		case n.Verdict == verdict.Skipped && v.Prompt && slices.ContainsFunc(v.all, wouldChange): // the deploy's summary has the advice
			v.failed = append(v.failed, report.Result{Node: n.Node, Verdict: n.Verdict, Reason: n.Reason, Notes: n.Warnings})
		case n.Now == nil && len(n.Steps) == 0, n.Meaning == advice.FrozenMeaning: // such hosts share their lines
			reason := n.Reason
			if reason == nil {
				reason = message.Of(n.Meaning)
			}
			v.failed = append(v.failed, report.Result{Node: n.Node, Verdict: n.Verdict, Reason: reason, Notes: n.Warnings, Next: n.Next, Commands: n.Commands})
		default:
			p.refused(n)
		}
		for i, e := range p.entries {
			if v.isRecap && e.kind == fileLine {
				p.entries[i].key = ""
			}
		}
		if p.what != "" || len(p.entries) > 0 {
			pages = append(pages, p)
		}
	}
	v.sections = sections(pages)
}

// fit returns the longest form that leaves room for all diffs or, short of the first form, for some. Without a size there is room for all.
func (v *planView) fit(layout func() string, size func(string) int, room, forDiffs int) string {
	var left int
	for i := 0; ; i++ {
		text := layout()
		if size == nil {
			break
		}
		wanted := 0
		for c, rows := range v.shownDiffs() {
			if c.diffOrder() == 0 {
				wanted += size(strings.Join(rows, ""))
			}
		}
		if left = room - size(text); left >= wanted || i > 0 && left >= forDiffs || i+1 == len(cuts) {
			break
		}
		v.cut = cuts[i+1]
	}
	v.addDiffs(size, left)
	return layout()
}

// shownDiffs lays out the diffs of the files that the last layout has named.
func (v *planView) shownDiffs() map[*common][]string {
	rows := map[*common][]string{}
	for _, c := range v.shown {
		if c.diff != "" && v.Diffs != NoDiffs {
			rows[c] = v.diffRows(c)
		}
	}
	return rows
}

// isGeneratedScript reports whether a diff is most likely shell code that a module has made from a few lines of configuration.
func (c *common) isGeneratedScript() bool {
	const mostByHand = 10
	isScript := c.file.Kind == files.Activation || c.file.Name == "agenix-install"
	return isScript && c.file.Added+c.file.Removed > mostByHand
}

// diffOrder is 0 for the diffs that somebody has most likely written, and higher for those that matter less.
func (c *common) diffOrder() int {
	switch {
	case c.file.Minor():
		return 2
	case c.isGeneratedScript():
		return 1
	}
	return 0
}

// addDiffs fills the room that is left with diffs: small ones first, and those of generated scripts and packages last.
func (v *planView) addDiffs(size func(string) int, left int) {
	rows := v.shownDiffs()
	measure := func(rows []string) int { return size(strings.Join(rows, "")) }
	slices.SortStableFunc(v.shown, func(a, b *common) int {
		return cmp.Or(a.diffOrder()-b.diffOrder(), len(rows[a])-len(rows[b]))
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
			if n <= fewest || v.Markdown || c.isGeneratedScript() {
				continue
			}
			shown = append(shown[:n-1:n-1], fmt.Sprintf("%s… and %d more lines (-v)\n", diffIndent, len(shown)-n+1))
		}
		if v.diffs[c] = strings.Join(shown, ""); size != nil {
			left -= measure(shown)
		}
	}
}

func (v *planView) diffRows(c *common) []string {
	context := 3
	switch {
	case v.Markdown:
		return []string{report.PrintableLines(strings.Join(hunkLines(c.diff), "\n"))}
	case v.wholeDiffs():
		context = screen.Unlimited
	case v.cut.recap:
		rows := diffRows(c.diff, v.on.Width, v.on.Colours, 0)
		return rows[min(1, len(rows)):] // without the number of the first line
	case v.changing > 1:
		context = 1
	}
	return diffRows(c.diff, v.on.Width, v.on.Colours, context)
}

// plain is the plan as text.
func (v *planView) plain() string {
	sections := v.sectionsText()
	return sections + v.closing(v.hint())
}

func (v *planView) sectionsText() string {
	var b strings.Builder
	v.eachSection(func(title sectionTitle, rows []row) {
		b.WriteString(screen.Flow("", report.Printable(title.nodes+title.rest), "  ", v.on.Width))
		for _, r := range rows {
			b.WriteString(v.rowText(r))
		}
		b.WriteString("\n")
	})
	return b.String()
}

func (v *planView) rowText(r row) string {
	head := "  " + screen.Padded(r.label+" ", labelWidth)
	tooLong := func(word string) bool { return screen.Columns(word) >= v.on.Width-len(indent) }
	switch {
	case r.laidOut:
		return head + r.text + "\n"
	case r.list != nil && r.text == "" && !slices.ContainsFunc(r.list, tooLong):
		return head + commaList(r.list, v.on.Width) + "\n"
	case r.file != nil && r.file.diff != "" && v.diffs[r.file] == "" && v.Diffs != NoDiffs:
		return screen.Flow(head, r.text+" …", indent, v.on.Width) // the hint says how to see it
	}
	return screen.Flow(head, r.sentence(), indent, v.on.Width) + v.diffs[r.file]
}

// closing is what stays on a screen, so the alerts are there, and last of all the dangers.
func (v *planView) closing(hint string) string {
	var b strings.Builder
	isNamed := len(v.sections) > 0 || len(v.failed) > 0
	if !v.isSingle() || !isNamed {
		b.WriteString(screen.Table(v.table(), screen.Unlimited) + "\n")
	}
	b.WriteString(v.orderText())
	b.WriteString(v.on.Failures(v.failed))
	for _, alert := range alerts(v.all) {
		for line := range strings.Lines(screen.Flow("! ", alert, "  ", v.on.Width)) {
			b.WriteString(v.on.Colours.Unknown(strings.TrimSuffix(line, "\n")) + "\n")
		}
	}
	if advice, command := v.buildAdvice(); advice != "" {
		b.WriteString(advice + "\n  " + command + "\n")
	}
	b.WriteString(screen.Flow("", strings.TrimPrefix(hint+"\n"+v.ending(), "\n"), "", v.on.Width))
	if dangers := v.dangers().Text(v.on); dangers != "" {
		b.WriteString("\n" + dangers + v.afterDangers())
	}
	return b.String()
}

// hint says how to see what the last layout lacks.
func (v *planView) hint() string {
	verbose, diff, marked := "-v", "--diff", " marked with …"
	if v.Markdown {
		verbose, diff, marked = "`plan -v`", "`plan --diff`", "."
	}
	hidden := slices.ContainsFunc(v.shown, func(c *common) bool { return c.diff != "" && v.diffs[c] == "" })
	switch {
	case hidden && v.Diffs == NoDiffs && v.short:
		return "Use " + verbose + " to list all changes, and " + diff + " to see the changed lines."
	case hidden && v.Diffs == NoDiffs:
		return "Use " + diff + " to see the changed lines."
	case hidden:
		return "Use " + verbose + " to see all changes, including the diffs of the files" + marked
	case v.short:
		return "Use " + verbose + " to list all changes."
	}
	return ""
}

// sectionTitle names hosts, and then says in our own words what would happen to them.
type sectionTitle struct{ nodes, rest string }

// eachSection lays out the sections that have something to say.
func (v *planView) eachSection(show func(title sectionTitle, rows []row)) {
	v.shown, v.short = nil, false
	told := map[*page]bool{}
	for i, s := range v.sections {
		rows := v.rows(s, v.cut.minor && i > 0)
		first := s.pages[0]
		if len(rows) == 0 && (s.shares || len(s.pages) > 1) {
			continue
		}
		title := sectionTitle{fmt.Sprintf("%s (%s)", first.node.Node, screen.Login(first.node.User, first.node.Host)+screen.ElevatedBy(first.node.Elevate)), ": " + first.what}
		alike := !slices.ContainsFunc(s.pages, func(p *page) bool { return p.what != first.what })
		news := slices.ContainsFunc(s.pages, func(p *page) bool { return !told[p] })
		switch {
		case len(s.pages) > 1 && alike && news:
			title.nodes = screen.NodeSpans(s.nodes())
		case len(s.pages) > 1 || !news && !v.All:
			title = sectionTitle{screen.NodeSpans(s.nodes()), ":"}
			if !news {
				title.rest += " also"
			}
		}
		for _, p := range s.pages {
			told[p] = told[p] || alike
		}
		show(title, rows)
	}
}

// row is a labelled line of a section, as text or Markdown shows it.
type row struct {
	label string
	// text follows the list, if there is one.
	list []string
	text string
	// command is that of [entry].
	command string
	laidOut bool
	file    *common
}

func (r row) sentence() string {
	if r.list == nil {
		return r.text
	}
	return report.Printable(strings.Join(r.list, ", ")) + bracketed(r.text)
}

// rows chooses what the present cut shows of a section.
func (v *planView) rows(s *section, minor bool) (rows []row) {
	details := v.All || len(s.pages) == 1 && !s.shares && (!v.cut.details || v.changing == 1) && !v.isRecap && !v.Markdown
	for entries := s.entries; len(entries) > 0; {
		e, run := entries[0], 1
		for run < len(entries) && e.continuedBy(entries[run].entry) {
			run++
		}
		facts := cmp.Or(v.cut.facts, screen.Unlimited)
		switch {
		case e.kind == detail && !details, e.kind == tally && v.cut.recap:
		case minor && !e.isKey && (e.kind == item || e.kind == tally):
			v.short = true
		case e.kind == item:
			keyItems := min(countKeyItems(entries[:run]), facts)
			rows = append(rows, v.listRow(entries[:run], max(v.cut.packages, keyItems)))
		case e.kind == program && !v.All:
			rows = append(rows, v.listRow(entries[:run], min(facts, fewPrograms)))
		case e.kind == fact, e.kind == program:
			rows = append(rows, v.listRow(entries[:run], facts))
		case e.kind == fileLine:
			rows = append(rows, v.fileRows(entries[:run])...)
		case e.kind == tally:
			rows = append(rows, row{label: e.label, text: e.tallied()})
		default:
			rows = append(rows, row{label: e.label, text: e.text, command: e.command, laidOut: e.kind == laidOut})
		}
		entries = entries[run:]
	}
	return rows
}

// fewPrograms is how many programs in the PATH are named without --verbose.
const fewPrograms = 4

func countKeyItems(entries []*common) (count int) {
	for count < len(entries) && entries[count].isKey {
		count++
	}
	return count
}

// continuedBy reports whether two entries belong to one list.
func (e entry) continuedBy(next entry) bool {
	isList := e.kind == item || e.kind == fact || e.kind == program
	return e.kind == next.kind && (e.kind == fileLine || (isList && e.label == next.label && e.remark == next.remark))
}

func (v *planView) listRow(entries []*common, most int) row {
	r := row{label: entries[0].label, text: entries[0].remark}
	for _, e := range entries[:min(len(entries), most)] {
		r.list = append(r.list, e.text)
	}
	if more := len(entries) - len(r.list); more > 0 {
		r.list = append(r.list, fmt.Sprintf("and %d more", more))
		v.short = true
	}
	return r
}

func (v *planView) fileRows(entries []*common) (rows []row) {
	var rest []*common
	for _, e := range entries {
		// Files of minor interest give way to others, but are named if there is nothing else.
		givesWay := e.file.Minor() && v.cut.details && (!entries[0].file.Minor() || e.file.Package != "")
		if len(rows) >= v.cut.files || givesWay {
			rest = append(rest, e)
			continue
		}
		rows = append(rows, row{label: e.label, text: e.text, file: e})
		v.shown = append(v.shown, e)
	}
	if len(rest) > 0 {
		v.short = true
		label := entries[0].label
		rows = append(rows, row{label: strings.TrimSuffix(label, strings.TrimSpace(label)) + "files", text: moreFiles(rest)})
	}
	return rows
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
		words = append(words, fmt.Sprintf("%d from %s", len(rest)-own, report.Some(brought)))
	}
	return report.Printable(strings.Join(words, ", and "))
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
	fewRows := 8
	if v.cut.recap {
		fewRows = 2
	}
	nodes, joins := map[string][]string{}, v.cut.table && len(v.all) > fewRows
	for _, n := range v.all {
		word := planWord(n)
		if v.Rollback && word == "switch" {
			word = "roll back"
		}
		if n.Verdict != "" {
			word = v.on.Colours.Of(n.Verdict, word)
		}
		word += dangerMark(n, v.on.Colours)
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
			if row[0], v.short = screen.NodeSpans(names), true; screen.Columns(row[0]) > longestNames {
				row[0] = report.Counted(len(names), "host")
			}
		}
	}
	return rows
}

// counts says how many hosts would change, such as "Plan: 4 hosts to update, 2 up to date".
func (v *planView) counts() string {
	same, verb := screen.Matching(v.all[0].LeftOut), "update"
	if v.Rollback {
		verb = "roll back"
	}
	switch {
	case v.Compared != "":
		return fmt.Sprintf("%s: %d of %s changed", v.Compared, v.changing, report.Counted(len(v.all), "node"))
	case v.good == len(v.all):
		return fmt.Sprintf("No changes: %s %s", report.Counted(v.good, "host"), same)
	case v.good == 0:
		return fmt.Sprintf("Plan: %s to %s", report.Counted(v.changing, "host"), verb)
	}
	return fmt.Sprintf("Plan: %s to %s, %d %s", report.Counted(v.changing, "host"), verb, v.good, same)
}

// ending is the last line.
func (v *planView) ending() string {
	end := v.counts() + "."
	if len(v.sum.Skipped) > 0 {
		end += " Skipped as offline: " + screen.SomeNodes(v.sum.Skipped) + "."
	}
	switch {
	case len(v.sum.Failed) == 0:
	case v.Compared != "":
		end += " Not compared: " + screen.NodeSpans(v.sum.Failed) + "."
	case v.sum.Interrupted, len(v.all[0].LeftOut) > 0: // the cause may be Ctrl-C or a rule of --untrusted, which apply doesn't have
		end += " There is no plan for " + screen.NodeSpans(v.sum.Failed) + "."
	default:
		end += " Apply would fail on " + screen.NodeSpans(v.sum.Failed) + "."
	}
	if waiting := lists.Filter(v.all, func(n report.Planned) bool { return n.AwaitsSteps }); len(waiting) > 0 {
		end += " A step must first remove a danger on " + nodeSpans(waiting) + "."
	}
	if v.sum.Interrupted {
		return "Interrupted. " + end
	}
	return end
}

func wouldChange(n report.Planned) bool { return n.Verdict == "" || n.Verdict == verdict.Updated }
