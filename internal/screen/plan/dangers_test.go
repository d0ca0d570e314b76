package plan

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestDangersEndTheTextAndLeadTheMarkdown(t *testing.T) {
	all := []report.Planned{switching("web1", edited("/etc/a", "a\n", "b\n")), switching("web2", edited("/etc/a", "a\n", "b\n"))}
	for i := range all {
		all[i].Dangers = []danger.Danger{{Name: "firewall", Text: "port 22 <closes>", Advice: "Run `deploy-ssh status`, then retry."}}
	}
	for _, form := range []Form{{}, {Prompt: true}, {All: true}} {
		text := form.Show(all, report.Summary{}, screen.Layout{Width: 80}, false)
		if !strings.HasSuffix(text, "\n\nDANGER  web1, web2: port 22 <closes> [firewall]\n        Run `deploy-ssh status`, then retry.\n") {
			t.Errorf("%+v:\n%s", form, text)
		}
	}
	_, text, _ := strings.Cut(Form{Markdown: true}.Show(all, report.Summary{}, screen.Layout{}, false), "\n\n")
	if !strings.HasPrefix(text, "> [!CAUTION]\n> - **Danger** on web1, web2: port 22 `<closes>` (`firewall`)\n>   Run `deploy-ssh status`, then retry.\n") {
		t.Error(text)
	}
}

func TestMarkdownKeepsTheLineForTheMapInOnePiece(t *testing.T) {
	n := switching("web1", edited("/etc/a", "a\n", "b\n"))
	n.Now = &report.PlannedHost{}
	n.Verdict, n.Dangers = verdict.Refused, []danger.Danger{{Name: "state-directory", Subject: "/var/lib/shop"}}
	n.Next = "Put this in the node: " + danger.MapLine(danger.Acceptances(n.Dangers))
	text := Form{Markdown: true}.Show([]report.Planned{n}, report.Summary{}, screen.Layout{}, false)
	if !strings.Contains(text, "- **next** "+n.Next+"\n") {
		t.Error(text)
	}
}
