package screen

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// Dangers has each danger once, with the nodes that have it.
type Dangers []sharedDanger

type sharedDanger struct {
	danger.Danger
	nodes []string
}

// With adds those of a node.
func (all Dangers) With(node string, dangers []danger.Danger) Dangers {
	for _, d := range dangers {
		i := slices.IndexFunc(all, func(s sharedDanger) bool { return s.Text == d.Text && s.Advice == d.Advice && s.Accepted == d.Accepted })
		if i < 0 {
			i, all = len(all), append(all, sharedDanger{Danger: d})
		}
		all[i].nodes = append(all[i].nodes, node)
	}
	return all
}

// Text shows them in red, each with its name. Advice that several have is given once.
func (all Dangers) Text(on Layout) string {
	var b strings.Builder
	advised := map[string]bool{}
	for _, d := range all {
		label, paint := "DANGER  ", on.Colours.Bad
		if d.Accepted {
			label, paint = "accepted danger  ", on.Colours.Unknown
		}
		const under = "        "
		for line := range strings.Lines(Flow(label, report.Printable(NodeSpans(d.nodes)+": "+d.Text+" ["+d.Name+"]"), under, on.Width)) {
			b.WriteString(paint(strings.TrimSuffix(line, "\n")) + "\n")
		}
		if d.Advice != "" && !d.Accepted && !advised[d.Advice] && on.brevity < terse {
			advised[d.Advice] = true
			b.WriteString(on.Advice(under, d.Advice, under))
		}
	}
	return b.String()
}

// Markdown shows them in GitHub's red box.
func (all Dangers) Markdown() string {
	if len(all) == 0 {
		return ""
	}
	text := "> [!CAUTION]\n"
	for _, d := range all {
		label := "Danger"
		if d.Accepted {
			label = "Accepted danger"
		}
		text += "> - **" + label + "** on " + MarkdownText(NodeSpans(d.nodes)+": "+d.Text) + " (" + MarkdownCode(report.Printable(d.Name)) + ")\n"
		if d.Advice == "" || d.Accepted {
			continue
		}
		for line := range strings.SplitSeq(d.Advice, "\n") {
			text += ">   " + MarkdownText(line) + "\n"
		}
	}
	return text + "\n"
}
