package plan

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

func (v *planView) dangers() (all screen.Dangers) {
	for _, n := range v.all {
		all = all.With(n.Node, n.Dangers)
	}
	return all
}

// isRefusedForDangers reports whether the list of dangers has the reason of a node's refusal, so that its section needn't.
func isRefusedForDangers(n report.Planned) bool {
	return len(n.Dangers) > 0 && len(message.In(n.Reason).Of(message.RefusedDanger)) > 0
}

// refusals groups those nodes by their next step. It follows the dangers, so that their advice comes before an acceptance.
func (v *planView) refusals() [][]report.Planned {
	return report.GroupBy(lists.Filter(v.all, isRefusedForDangers), func(n report.Planned) string { return n.Next })
}

func nodeSpans(all []report.Planned) string {
	return screen.NodeSpans(lists.Map(all, func(n report.Planned) string { return n.Node }))
}

func (v *planView) afterDangers() string {
	var b strings.Builder
	for _, same := range v.refusals() {
		b.WriteString(v.on.Advice("next    ", report.Printable(nodeSpans(same)+": "+same[0].Next), "        "))
	}
	return b.String()
}

func (v *planView) afterDangersInMarkdown() (text string) {
	for _, same := range v.refusals() {
		text += "**Next** on " + screen.MarkdownText(nodeSpans(same)) + ": " + screen.MarkdownText(same[0].Next) + "\n\n"
	}
	return text
}
