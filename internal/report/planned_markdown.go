package report

import (
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/files"
)

// markdown is the plan for a pull request's comment: the alerts, a table of all hosts, and the changes of each group of hosts.
func (v *planView) markdown() string {
	var blocks []string
	if len(v.failed) > 0 {
		blocks = append(blocks, collapsed(spans(nodesOf(v.failed)), ": no plan", fenced("text", v.on.failures(v.failed)), true))
	}
	v.eachSection(func(title sectionTitle, rows []row) {
		var body strings.Builder
		for _, r := range rows {
			label := strings.TrimLeft(r.label, " ")
			nesting := r.label[:len(r.label)-len(label)]
			text := prose(r.sentence())
			switch {
			case r.laidOut && strings.Contains(r.text, "deploy-ssh "): // a command to paste
				text = code(Printable(r.text))
			case r.laidOut:
				text = prose(strings.Join(strings.Fields(r.text), " "))
			}
			fmt.Fprintf(&body, "%s- **%s** %s\n", nesting, prose(label), text)
			if diff := v.diffs[r.file]; diff != "" {
				body.WriteString("\n" + fenced("diff", diff))
			}
		}
		blocks = append(blocks, collapsed(title.nodes, title.rest, body.String(), false))
	})

	var revisions []string
	for _, n := range v.all {
		revisions = append(revisions, n.Revision)
	}
	head := "### " + prose(strings.TrimSuffix(v.ending(), ".")) + "\n\n" + revisionLine(revisions)
	if all := alerts(v.all); len(all) > 0 {
		head += "> [!WARNING]\n"
		for _, alert := range all {
			head += "> - " + prose(alert) + "\n"
		}
		head += "\n"
	}
	most := longestComment + 5000 // the diffs have been fitted, but for the markup around them
	if v.diffs == nil || v.All {
		most = unlimited
	}
	text, complete := comment(head+markdownTable(v.overview()), blocks, most)
	v.short = v.short || !complete
	if hint := v.hint(); hint != "" {
		text += strings.NewReplacer("-v", "`plan -v`", "--diff", "`plan --diff`", " marked with …", ".").Replace(hint) + "\n"
	}
	return text
}

// overview has a row for all hosts with the same figures.
func (v *planView) overview() [][]string {
	var same []shared
	cells := map[string][]string{}
	for _, n := range v.all {
		row := []string{rowWord(n), packageSums(n), changedFiles(n), unitSums(n), toSend(toCopy(n)), ""}
		if n.Now != nil {
			row[len(row)-1] = Some(n.Now.FailedUnits)
		}
		key := strings.Join(row, "\x00")
		same, cells[key] = share(same, n.Node, key, key), row
	}
	rows := [][]string{{"Hosts", "Plan", "Packages", "Other changes", "Units", "To send", "Failing now"}}
	for _, s := range same {
		rows = append(rows, append([]string{spans(s.nodes)}, cells[s.key]...))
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

func packageSums(n Planned) string {
	c := n.Packages
	if c == nil {
		return ""
	}
	return sums(sum{len(c.Changed), "changed"}, sum{len(c.Added), "added"}, sum{len(c.Removed), "removed"}, sum{c.Rebuilt, "rebuilt"})
}

func changedFiles(n Planned) string {
	all := []*files.Changes{n.Files}
	for _, p := range n.Profiles {
		all = append(all, p.Files)
	}
	changed, uncompared := len(n.Puts)+len(n.Secrets), 0
	for _, c := range all {
		if c == nil {
			continue
		}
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

func unitSums(n Planned) string {
	u := expectedUnits(n)
	if u == nil {
		return ""
	}
	e := effectsOf(*u)
	text := sums(
		sum{len(e.restart) + len(e.onDemand) + len(u.Dependents) - len(u.StayDown), "to restart"}, sum{len(e.reload), "to reload"},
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
