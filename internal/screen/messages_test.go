package screen

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestEveryFormatHasWhatMattersAndPublicOnesNoQuote(t *testing.T) {
	for _, kind := range []message.Kind{message.Downgrade, message.RefusedDanger, message.ReplacedWork, message.OldSecret} {
		var results []report.Result
		for i := range 30 { // so many that the terminal gets its shortest form
			quoted := message.Quoting(fmt.Sprint("words that no filter knows, ", i), "TOKEN\nTOKEN")
			results = append(results, report.Result{
				Node: fmt.Sprint("web", i), Verdict: verdict.Refused, HostChanged: verdict.No, Reason: message.Of(quoted), Messages: message.List{quoted},
			})
		}
		last := &results[len(results)-1]
		last.Reason = message.Of(last.Reason, "\nMATTERS")
		last.Messages = append(last.Messages, message.Message{Kind: kind, Text: "MATTERS"})
		terminal := Text{results: results, Width: 80, LongForm: "deploy-ssh report"}
		for format, text := range map[string]string{
			"terminal": terminal.resultsText(report.Summary{}), "brief": Brief{Results: results}.String(), "Markdown": terminal.resultsMarkdown(report.Summary{}),
		} {
			if !strings.Contains(text, "MATTERS") || strings.Contains(text, "TOKEN") != (format == "terminal") {
				t.Errorf("%s as %s:\n%s", kind, format, text)
			}
		}
	}
}

func TestStatusGroupsHostsWithTheSameTrouble(t *testing.T) {
	var all []report.Status
	for i, unit := range []string{"shop", "db", "shop"} {
		st := report.Status{Node: fmt.Sprint("web", i)}
		st.Find(report.Broken, "failed: "+unit)
		st.Commands = []report.Command{{Purpose: "go back", Line: "deploy-ssh rollback " + st.Node + " --to 4"}}
		all = append(all, st)
	}
	text := statusTable(all, report.Summary{}, false, Layout{Width: 80})
	if !strings.Contains(text, "rollback web0 web2 --to 4") || !strings.Contains(text, "rollback web1 --to 4") {
		t.Error(text)
	}
}

func TestPublicPlanQuotesNoCheck(t *testing.T) {
	failed := []steps.Planned{{Name: "room", State: steps.Fails, Saw: "TOKEN", Refuses: true}, {Name: "api", State: steps.Unanswered, Saw: "TOKEN"}}
	n := PlanForPublic(report.Planned{Steps: failed, Reason: steps.Refusal(failed)})
	if text := fmt.Sprint(n.Reason.Whole(), n.Steps); strings.Contains(text, "TOKEN") || !strings.Contains(text, "room") {
		t.Error(text)
	}
}
