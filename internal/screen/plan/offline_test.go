package plan

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestAdviceForAnOfflineHostComesOnce(t *testing.T) {
	offline := report.Planned{Node: "laptop", Verdict: verdict.Skipped, Reason: message.Of("no route"), Next: "Run again.",
		Commands: []report.Command{{Purpose: "later", Line: "deploy-ssh again"}}}
	for _, tt := range []struct {
		name           string
		prompt, advice bool
		other          verdict.Verdict
	}{
		{name: "a deploy follows, with its summary", prompt: true, other: verdict.Updated},
		{name: "there is nothing to ask", prompt: true, other: verdict.Unchanged, advice: true},
		{name: "the verb plan", other: verdict.Updated, advice: true},
	} {
		all := []report.Planned{{Node: "web", Verdict: tt.other}, offline}
		text := Form{Prompt: tt.prompt}.Show(all, *report.Summarize(all, false, 0), screen.Layout{}, false)
		if !strings.Contains(text, "no route") || strings.Contains(text, "deploy-ssh again") != tt.advice {
			t.Errorf("%s:\n%s", tt.name, text)
		}
	}
}
