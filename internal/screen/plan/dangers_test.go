package plan

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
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

func TestARefusalSaysItsDangerOnceAndTheAcceptanceLast(t *testing.T) {
	d := danger.Danger{Name: "state-directory", Subject: "/var/lib/shop", Text: "the shop loses its files", Advice: "Add `a module`\nOr run `cp`."}
	line := danger.MapLine(nil, d.Acceptance())
	all := []report.Planned{switching("web1", edited("/etc/a", "a\n", "b\n")), switching("web2", edited("/etc/a", "a\n", "b\n"))}
	for i := range all {
		n := &all[i]
		n.Now, n.Verdict, n.Dangers = &report.PlannedHost{}, verdict.Refused, []danger.Danger{d}
		n.Reason, n.Next = message.Of(message.Message{Kind: message.RefusedDanger, Text: d.Text}), "Accept "+line
	}
	for want, form := range map[string]Form{
		"        Add `a module`\n        Or run `cp`.\nnext    web1, web2: Accept " + line + "\n": {},
		">   Add `a module`\n>   Or run `cp`.\n\n**Next** on web1, web2: Accept " + line + "\n":   {Markdown: true},
	} {
		text := form.Show(all, report.Summary{}, screen.Layout{Width: 120}, false)
		if !strings.Contains(text, want) || strings.Count(text, d.Text) != 1 || strings.Count(text, line) != 1 {
			t.Error(text)
		}
	}
}

func TestTheLastLineSaysThatAStepMustRemoveADanger(t *testing.T) {
	all := []report.Planned{switching("web1", edited("/etc/a", "a\n", "b\n")), switching("web2", edited("/etc/a", "a\n", "b\n"))}
	all[1].AwaitsSteps = true
	if text := (Form{}).Show(all, report.Summary{}, screen.Layout{}, false); !strings.HasSuffix(text, "\nPlan: 2 hosts to update. A step must first remove a danger on web2.\n") {
		t.Error(text)
	}
}
