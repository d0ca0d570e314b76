package screen

import (
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestTheReasonOfAFreezeStaysText(t *testing.T) {
	freeze := &host.Freeze{By: host.Deployer{User: "ann"}, Time: time.Unix(1e9, 0), Reason: "\"lost\" \\ \x1b[2J\n::error::x\n```\n<img src=x> @all [a](b)"}
	note := message.Of("the host was " + freeze.String())
	status := report.Status{Node: "web", Host: host.Host{State: host.State{Freeze: freeze}}}
	status.Find(report.Fine, freeze.String())
	shown := func(markdown bool, r report.Record) string {
		var out strings.Builder
		text := &Text{Out: &out, Err: &out, Markdown: markdown}
		_ = text.Handle(r)
		_ = text.Handle(report.Record{Summary: &report.Summary{}})
		return out.String()
	}
	refused := report.Record{Result: &report.Result{Node: "web", Verdict: verdict.Refused, Reason: note}}
	unchanged := report.Record{Result: &report.Result{Node: "web", Verdict: verdict.Unchanged, Notes: message.Notes{note}}}
	for format, tt := range map[string]struct{ text, want string }{
		"freeze":             {shown(false, report.Record{Frozen: &report.Frozen{Node: "web", Freeze: freeze}}), `"lost" \ \x1b[2J\n::error::x`},
		"status":             {shown(false, report.Record{Status: &status}), `"lost" \ \x1b[2J\n::error::x`},
		"a refusal":          {shown(false, refused), `"lost" \ \x1b[2J\n::error::x`},
		"one in Markdown":    {shown(true, refused), "````text\n"},
		"a note in Markdown": {shown(true, unchanged), "`src=x>` `@all` `[a](b`)"},
		"metrics":            {Metrics([]report.Status{status}, time.Now()), `by="ann",reason="\"lost\" \\ \\x1b[2J\\n::error::x`},
	} {
		if !strings.Contains(tt.text, tt.want) || strings.Contains(tt.text, "\x1b") || strings.Contains(tt.text, "\n::") {
			t.Errorf("%s: expected %s in\n%s", format, tt.want, tt.text)
		}
	}
}

func TestARollbackOffersOneFreezeForAllHosts(t *testing.T) {
	var results []report.Result
	for _, node := range []string{"db", "web"} {
		offer := report.Command{Purpose: "freeze", Line: "deploy-ssh freeze " + node + " --reason x"}
		results = append(results, report.Result{Node: node, Verdict: verdict.Switched, Rollback: true, Commands: []report.Command{offer}})
	}
	got := Layout{}.sharedChanges(results)
	if strings.Count(got, "deploy-ssh freeze") != 1 || !strings.Contains(got, "until you lift the freeze:\n  deploy-ssh freeze db web --reason x\n") {
		t.Errorf("got\n%s", got)
	}
}
