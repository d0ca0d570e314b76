package report

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// outsideOfCode removes the code blocks and code spans of CommonMark, and the text of code elements.
func outsideOfCode(markdown string) string {
	var b strings.Builder
	runs, element := regexp.MustCompile("`+"), regexp.MustCompile(`<code>[^<]*</code>`)
	fence := ""
	for line := range strings.Lines(markdown) {
		switch bare := strings.TrimSpace(line); {
		case fence == "" && strings.HasPrefix(line, "```"):
			fence = runs.FindString(line)
		case fence == "":
			line = element.ReplaceAllString(line, "")
			open, from := "", 0
			for _, at := range runs.FindAllStringIndex(line, -1) {
				if run := line[at[0]:at[1]]; open == "" {
					b.WriteString(line[from:at[0]])
					open, from = run, at[0]
				} else if run == open {
					open, from = "", at[1]
				}
			}
			b.WriteString(line[from:])
		case strings.HasPrefix(bare, fence) && strings.Trim(bare, "`") == "":
			fence = ""
		}
	}
	return b.String() + fence
}

func TestProse(t *testing.T) {
	for text, want := range map[string]string{
		"nginx 1.26.1 → 1.28.0, won't":      "nginx 1.26.1 → 1.28.0, won't",
		"a.conf +1 −1 (a.service, b)":       "`a.conf` +1 −1 (`a.service`, b)",
		"#12 GH-12 :smile: www.example.org": "`#12` `GH-12` `:smile`: `www.example.org`",
		"*a* [b](c) $x$ a`b":                "`*a*` `[b](c`) `$x$` `` a`b ``",
	} {
		if got := prose(text); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestMarkdownOfADeploy(t *testing.T) {
	var b strings.Builder
	text := &Text{Out: &b, Err: io.Discard, Plans: PlanForm{Markdown: true}}
	restarted := &Changes{Restarted: []string{"nginx.service"}}
	for _, r := range []Record{
		{Result: &Result{Node: "web1", Verdict: verdict.Switched, Changes: restarted, Revision: strings.Repeat("a", 40) + "-dirty"}},
		{Result: &Result{Node: "web2", Verdict: verdict.Switched, Changes: restarted}},
		{Result: &Result{Node: "d|b", Verdict: verdict.Unreachable, Reason: "ask @octocat\n```\n</details>"}},
		{Summary: &Summary{Failed: []string{"d|b"}}},
	} {
		if err := text.Handle(r); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{
		"### deploy-ssh: 2 of 3", "` with uncommitted changes", "| web1 | switched |", "| `d\\|b` | unreachable |",
		"<details open><summary><code>d|b</code>: unreachable", "<code>web1, web2</code></summary>\n\n- restarted: `nginx.service`", "@octocat",
	} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, &b)
		}
	}
	if bare := outsideOfCode(b.String()); strings.ContainsAny(bare, "@`") || strings.Count(bare, "</details>") != 2 {
		t.Errorf("outside of code:\n%s", bare)
	}
}

func TestACommentHasNoLogs(t *testing.T) {
	reason := "these units have newly failed: a.service, b.timer\na.service failed: hunter1\n" + verdict.QuoteMark + "hunter2\n  > hunter3"
	deploy := &Text{results: []Result{{Node: "web", Verdict: verdict.Degraded, Reason: reason, Notes: []string{reason}, Log: "/home/hunter/web.log"}}}
	planned := []Planned{{Node: "web", Verdict: verdict.Refused, Reason: reason}, {Node: "db", Verdict: verdict.Refused, Reason: reason, Now: &PlannedHost{}}}
	for _, text := range []string{deploy.resultsMarkdown(Summary{}), PlanForm{Markdown: true}.text(planned, Summary{}, screen{})} {
		if strings.Contains(text, "hunter") || !strings.Contains(text, "b.timer") {
			t.Error(text)
		}
	}
}

func TestACommentsTableHasTheFailingUnits(t *testing.T) {
	n := switching("web")
	n.Now = &PlannedHost{}
	n.Now.FailedUnits = []string{"nginx.service"}
	if text := (PlanForm{Markdown: true}).text([]Planned{n}, Summary{}, screen{}); !strings.Contains(text, "| `nginx.service` |") {
		t.Error(text)
	}
}
