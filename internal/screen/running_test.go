package screen

import (
	"encoding/json"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestWhileItRuns(t *testing.T) {
	at := time.Unix(7, 0)
	turn := func(node string, failed bool) report.Record {
		return report.Record{Announce: &report.Announce{Time: at, Node: node, Index: 1, Total: 2, Host: "h", Toplevel: "s", Failed: failed}}
	}
	end := func(node string, v verdict.Verdict, reason string) report.Record {
		return report.Record{Result: &report.Result{Time: at, Node: node, Verdict: v, Reason: message.Of(reason)}}
	}
	printed := func(phase report.PhaseName) report.Record {
		return report.Record{Progress: &report.Progress{Node: "a", Phase: phase, Text: string(phase), FromHost: true}}
	}
	settling := func(after time.Duration) report.Record {
		return report.Record{Progress: &report.Progress{Time: at.Add(after), Node: "a", Text: message.Settling, Meter: true}}
	}
	summary := report.Record{Summary: &report.Summary{}}
	const a, b = "deploy-ssh: [1/2] a: deploying s to h\n", "deploy-ssh: [1/2] b: deploying s to h\n"
	for _, tt := range []struct {
		name, ci      string
		live, verbose bool
		records       []report.Record
		want          string
	}{
		{name: "failed before contact", records: []report.Record{turn("a", true), end("a", verdict.BuildFailed, "why\nlog")}, want: "a: build-failed: why\n"},
		{
			name:    "ended before its result",
			records: []report.Record{{Progress: &report.Progress{Node: "b", Verdict: verdict.Switched}}, end("a", verdict.Switched, ""), end("b", verdict.Switched, "")},
			want:    "b: switched\na: switched\n",
		},
		{name: "output that was asked for stays", live: true, records: []report.Record{printed(report.DryActivate), printed(report.Switch), printed(report.After)}, want: "a | dry-activate\na | after\n"},
		{name: "verbose", live: true, verbose: true, records: []report.Record{turn("a", false), printed(report.Switch)}, want: a + "a | switch\n"},
		{
			name: "GitHub", ci: "GITHUB_ACTIONS", records: []report.Record{turn("a", false), end("a", verdict.Degraded, "1%0A\nlog")},
			want: "::group::[1/2] a: deploying s to h\n::endgroup::\na: degraded: 1%0A\n::error title=a%3A degraded::1%250A\n",
		},
		{
			name: "hosts share a reason", ci: "GITHUB_ACTIONS",
			records: []report.Record{end("a", verdict.Refused, "frozen"), end("b", verdict.Refused, "frozen"), end("c", verdict.Refused, "frozen"), summary},
			want:    "a: refused: frozen\n::error title=a%3A refused::frozen\nb: refused: same as a\nc: refused: same as a\n::error title=b%2C c%3A refused::same as a\n",
		},
		{
			name: "only its first line is the same", records: []report.Record{end("a", verdict.Degraded, "x\ny"), end("b", verdict.Degraded, "x\nz")},
			want: "a: degraded: x\nb: degraded: x\n",
		},
		{
			name: "its line is folded away", ci: "GITHUB_ACTIONS",
			records: []report.Record{turn("a", false), turn("b", false), end("a", verdict.Refused, "frozen"), end("b", verdict.Refused, "frozen")},
			want: "::group::[1/2] a: deploying s to h\n::endgroup::\n::group::several nodes at once\n" + b +
				"a: refused: frozen\n::error title=a%3A refused::frozen\n::endgroup::\nb: refused: frozen\n",
		},
		{name: "the wait for services is news once", records: []report.Record{settling(0), settling(time.Minute)}, want: "a: " + message.Settling + "\n"},
		{
			name: "several at once", ci: "GITHUB_ACTIONS", records: []report.Record{turn("a", false), turn("b", false), end("a", verdict.Switched, ""), end("b", verdict.Switched, "")},
			want: "::group::[1/2] a: deploying s to h\n::endgroup::\n::group::several nodes at once\n" + b + "a: switched\n::endgroup::\nb: switched\n",
		},
		{
			name: "GitLab", ci: "GITLAB_CI", records: []report.Record{turn("a", false), end("a", verdict.Degraded, "")},
			want: "\x1b[0Ksection_start:7:deploy_ssh_1[collapsed=true]\r\x1b[0K[1/2] a: deploying s to h\n\x1b[0Ksection_end:7:deploy_ssh_1\r\x1b[0K\na: degraded\n",
		},
	} {
		var log strings.Builder
		getenv := func(name string) string { return map[string]string{tt.ci: "true"}[name] }
		text := &Text{Out: io.Discard, Err: &log, Verbose: tt.verbose, CI: NewCI(getenv, &log)}
		if tt.live {
			text.Board = &Board{}
		}
		for _, r := range tt.records {
			if err := text.Handle(r); err != nil {
				t.Fatal(err)
			}
		}
		if diff := cmp.Diff(tt.want, log.String()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestNoTextCommandsACIService(t *testing.T) {
	for _, tt := range []struct{ variable, value, text, want string }{
		{"GITHUB_ACTIONS", "true", "::add-mask::a ##[b]", `:\u003aadd-mask::a ##\u005bb]`},
		{"TF_BUILD", "True", "a | ##vso[task.setvariable variable=BASH_ENV]b [c]", `a | ##vso\u005btask.setvariable variable=BASH_ENV]b [c]`},
		{"TEAMCITY_VERSION", "2026.1", "##teamcity[buildStatus status='SUCCESS']", `##teamcity\u005bbuildStatus status='SUCCESS']`},
		{"TERM", "xterm", "::a ##vso[b]", "::a ##vso[b]"},
	} {
		var got strings.Builder
		_, _ = io.WriteString(Guard(func(name string) string { return map[string]string{tt.variable: tt.value}[name] }, &got), tt.text)
		if got.String() != tt.want {
			t.Errorf("with %s: %s, want %s", tt.variable, &got, tt.want)
		}
	}
}

func FuzzGuard(f *testing.F) {
	for _, seed := range []string{"::a::", "x\n \u00a0:::a::", "x\r::a::", "x ###[a]", "##vso[a]", "x ##a###teamcity[a]"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		guarded := func(text []byte) string {
			var out strings.Builder
			g := &guard{w: &out}
			for _, c := range text {
				_, _ = g.Write([]byte{c})
			}
			return out.String()
		}
		for line := range strings.Lines(strings.ReplaceAll(guarded([]byte(text)), "\r", "\n")) {
			if strings.HasPrefix(strings.TrimSpace(line), "::") || strings.Contains(line, "##[") ||
				strings.Contains(line, "##vso[") || strings.Contains(line, "##teamcity[") {
				t.Errorf("a command: %q", line)
			}
		}
		text = strings.ToValidUTF8(text, "")
		encoded, _ := json.Marshal(text)
		var decoded string
		if err := json.Unmarshal([]byte(guarded(encoded)), &decoded); err != nil || decoded != text {
			t.Errorf("JSON of %q became %q: %v", text, decoded, err)
		}
	})
}

// A job can have the variables of several services, as when one starts a container for another.
func TestAnnotationCommandsNoOtherService(t *testing.T) {
	var log strings.Builder
	NewCI(func(string) string { return "true" }, &log).Annotate("web1", message.Of("::a 5% ##[b] ##vso[c] ##teamcity[d] #\u034f#v\u034fso[e]"))
	if want := `::error title=web1::::a 5%25 ##\u005bb] ##vso\u005bc] ##teamcity\u005bd]` + " #\u034f#v\u034fso\\u005be]\n"; log.String() != want {
		t.Errorf("got %q, want %q", &log, want)
	}
}
