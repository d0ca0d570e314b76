package screen

import (
	"io"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/screentest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestProse(t *testing.T) {
	for text, want := range map[string]string{
		"nginx 1.26.1 → 1.28.0, won't":       "nginx 1.26.1 → 1.28.0, won't",
		"a.conf +1 −1 (a.service, b)":        "`a.conf` +1 −1 (`a.service`, b)",
		"#12 GH-12 :smile: www.example.org":  "`#12` `GH-12` `:smile`: `www.example.org`",
		"*a* [b](c) $x$ a`b":                 "`*a*` `[b](c`) `$x$` `` a`b ``",
		`the step "db: dump" was removed`:    "the step `\"db: dump\"` was removed",
		`("a \" @b"), "open @c`:              "(`\"a \\\" @b\"`), `\"open` `@c`",
		"run `rm  -r @a`, or (`b c`).":       "run `rm  -r @a`, or (`b c`).",
		"`a' and `@b` `c":                    "`` `a' and `@b` `` `` `c ``",
		"See docs/data.md#retire-a-service.": "See `docs/data.md#retire-a-service` in deploy-ssh's manual.",
		"puts docs/data.md":                  "puts `docs/data.md`",
	} {
		if got := MarkdownText(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestMarkdownOfADeploy(t *testing.T) {
	var b strings.Builder
	text := &Text{Out: &b, Err: io.Discard, Markdown: true}
	const restart = "deploy-ssh exec web3 --root -- systemctl restart shop.service"
	restarted := &report.Changes{Restarted: []string{"nginx.service"}}
	for _, r := range []report.Record{
		{Result: &report.Result{Node: "web1", Verdict: verdict.Switched, Changes: restarted, Revision: strings.Repeat("a", 40) + "-dirty"}},
		{Result: &report.Result{Node: "web2", Verdict: verdict.Switched, Changes: restarted}},
		{Result: &report.Result{Node: "web3", Verdict: verdict.Switched, Commands: []report.Command{{Purpose: "restart", Line: restart}}}},
		{Result: &report.Result{Node: "d|b", Verdict: verdict.Unreachable, Next: "See docs/data.md#a.", Reason: message.Of("ask @octocat\n```\n</details>")}},
		{Summary: &report.Summary{Failed: []string{"d|b"}}},
	} {
		if err := text.Handle(r); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{
		"### deploy-ssh: 3 of 4", "` with uncommitted changes", "| web1 | switched |", "| `d\\|b` | unreachable |",
		"<details open><summary><code>d|b</code>: unreachable", "<code>web1, web2</code></summary>\n\n- restarted: `nginx.service`", "@octocat",
		"- restart: `" + restart + "`\n", "See docs/data.md#a in deploy-ssh's manual.",
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, &b)
		}
	}
	if bare := screentest.OutsideOfCode(b.String()); strings.ContainsAny(bare, "@`") || strings.Count(bare, "</details>") != 3 {
		t.Errorf("outside of code:\n%s", bare)
	}
}

func TestMarkdownHidesCredentialsThatNixQuotes(t *testing.T) {
	const reason = "error: syntax error\n   11|   environment.DB_PASSWORD = \"hunter2\"\n   12|   enable = true;"
	if got := public(message.Of(reason)).Whole(); strings.Contains(got, "hunter2") || !strings.Contains(got, "enable = true;") {
		t.Errorf("got:\n%s", got)
	}
}

func TestStoredReloadFailureQuotesNoLog(t *testing.T) {
	stored := report.Result{Node: "web", Verdict: verdict.Degraded,
		Reason: history.OfEarlierRelease("proxy.service failed to reload: bad word TOKEN\n  | TOKEN\nfailed to reload and keeps its old settings: proxy.service", nil)}
	text := Text{results: []report.Result{stored}}
	for _, shown := range []string{Brief{Results: text.results}.String(), text.resultsMarkdown(report.Summary{})} {
		if strings.Contains(shown, "TOKEN") || !strings.Contains(shown, "proxy.service failed to reload") {
			t.Errorf("expected the unit without its log, got:\n%s", shown)
		}
	}
}
