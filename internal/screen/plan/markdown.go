package plan

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// markdown is the plan for a pull request's comment: the dangers, the alerts, a table of all hosts, and the changes of each group of hosts.
func (v *planView) markdown() string {
	blocks := v.orderBlocks()
	if len(v.failed) > 0 {
		blocks = append(blocks, screen.Collapsed(screen.NodeSpans(report.NodesOf(v.failed)), ": no plan", v.on.MarkdownFailures(v.failed), true))
	}
	v.eachSection(func(title sectionTitle, rows []row) {
		var body strings.Builder
		for _, r := range rows {
			label := strings.TrimLeft(r.label, " ")
			nesting := r.label[:len(r.label)-len(label)]
			text := screen.MarkdownText(r.sentence())
			if r.command != "" {
				before := screen.MarkdownText(strings.TrimSuffix(r.text, r.command))
				text = strings.TrimSpace(before + " " + screen.MarkdownCode(report.Printable(r.command)))
			} else if r.laidOut {
				text = screen.MarkdownText(strings.Join(strings.Fields(r.text), " "))
			}
			fmt.Fprintf(&body, "%s- **%s** %s\n", nesting, screen.MarkdownText(label), text)
			if diff := v.diffs[r.file]; diff != "" {
				body.WriteString("\n" + screen.Fenced("diff", diff))
			}
		}
		blocks = append(blocks, screen.Collapsed(title.nodes, title.rest, body.String(), false))
	})

	revisions := lists.Map(v.all, func(n report.Planned) string { return n.Revision })
	head := "### " + screen.MarkdownText(strings.TrimSuffix(v.ending(), ".")) + "\n\n" + v.dangers().Markdown() + v.afterDangersInMarkdown() + screen.CacheWarning(v.sum) + screen.RevisionLine(revisions)
	if all := alerts(v.all); len(all) > 0 {
		head += "> [!WARNING]\n"
		for _, alert := range all {
			head += "> - " + screen.MarkdownText(alert) + "\n"
		}
		head += "\n"
	}
	if advice, command := v.buildAdvice(); advice != "" {
		head += advice + " " + screen.MarkdownCode(command) + "\n\n"
	}
	most := screen.LongestComment + 5000 // the diffs have been fitted, but for the markup around them
	if v.diffs == nil || v.All {
		most = screen.Unlimited
	}
	text, complete := screen.MarkdownComment(head+screen.MarkdownTable(v.overview()), blocks, most)
	v.short = v.short || !complete
	if hint := v.hint(); hint != "" {
		text += hint + "\n"
	}
	return text
}

// overview has a row for all hosts with the same figures.
func (v *planView) overview() [][]string {
	var same []screen.Shared
	cells := map[string][]string{}
	for _, n := range v.all {
		row := []string{planWord(n) + dangerMark(n, false), packageSums(n), changedFiles(n), unitSums(n), toSend(toCopy(n)), ""}
		if n.Now != nil {
			row[len(row)-1] = report.Some(n.Now.FailedUnits)
		}
		key := strings.Join(row, "\x00")
		same, cells[key] = screen.Share(same, n.Node, key, key), row
	}
	rows := [][]string{{"Hosts", "Plan", "Packages", "Other changes", "Units", "To send", "Failing now"}}
	for _, s := range same {
		rows = append(rows, append([]string{screen.NodeSpans(s.Nodes)}, cells[s.Key]...))
	}
	return rows
}

// sum is a number and what it counts.
type sum struct {
	count int
	words string
}

func sums(all ...sum) string {
	var words []string
	for _, s := range all {
		if s.count > 0 {
			words = append(words, fmt.Sprintf("%d %s", s.count, s.words))
		}
	}
	return strings.Join(words, ", ")
}

func packageSums(n report.Planned) string {
	c := n.Packages
	if c == nil {
		return ""
	}
	return sums(sum{len(c.Changed), "changed"}, sum{len(c.Added), "added"}, sum{len(c.Removed), "removed"}, sum{c.Rebuilt, "rebuilt"})
}

func changedFiles(n report.Planned) string {
	changed, uncompared := len(n.Puts)+len(n.Secrets), 0
	for _, c := range n.FileChanges() {
		changed += len(c.Items)
		uncompared += len(c.Uncompared)
		for _, file := range c.Changed {
			if !file.Summarized {
				changed += max(file.More, 1)
			}
		}
	}
	return sums(sum{changed, "changed"}, sum{uncompared, "not compared"})
}

func unitSums(n report.Planned) string {
	u := cmp.Or(expectedUnits(n), &units.Prediction{})
	e := effectsOf(*u)
	e.restart = append(e.restart, lists.Without(unitsOfSecrets(n), e.restart)...)
	text := sums(
		sum{len(e.restart) + len(e.onDemand) + len(e.moved) + len(u.Dependents) - len(u.StayDown), "to restart"}, sum{len(screen.NotableReloads(e.reload, false)), "to reload"},
		sum{len(e.start), "to start"}, sum{len(e.stop) + len(u.StayDown), "to stop"},
	)
	switch {
	case len(u.Unknown) == 0:
		return text
	case text == "":
		return "unknown"
	}
	return text + ", maybe more"
}
