package screen

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

var wontBoot = report.Result{Node: "web", Verdict: verdict.Switched, Dangers: []danger.Danger{{Name: "missing-device", Text: "no disk has the label <data>"}}}

func TestBrief(t *testing.T) {
	got := Brief{Outcome: "2 of 6", Undo: "deploy-ssh rollback --run=x", Results: []report.Result{
		wontBoot,
		{Node: "same", Verdict: verdict.Unchanged},
		{Node: "edge", Verdict: verdict.Unreachable, Reason: message.Of("no answer\nssh: timeout")},
		{Node: "db", Verdict: verdict.Degraded, HostChanged: verdict.Yes, Reason: message.Of("units failed: pg.service", message.Lines("password=sesame"))},
		{Node: "app", Verdict: verdict.AfterFailed, HostChanged: verdict.Yes, Reason: message.Of(message.Quoting("the step ping failed", "password=sesame"))},
		{Node: "mail", Verdict: verdict.NotStarted, Reason: message.Of("too many failures")},
	}}.String()
	const want = `db degraded: units failed: pg.service
app after-failed: the step ping failed (see the log)
edge unreachable: no answer
DANGER on web: no disk has the label <data>
switched: web
not-started: mail (too many failures)
2 of 6
undo: deploy-ssh rollback --run=x
`
	if got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}

func TestBriefOfALargeFleetStaysShort(t *testing.T) {
	var b Brief
	for i := range 500 {
		name := fmt.Sprint("web", i)
		b.Results = append(b.Results, report.Result{Node: name, Verdict: verdict.Unknown, Reason: message.Of(strings.Repeat(name+"\x1b", 99))})
	}
	if got := b.String(); len(got) > 1000 || strings.Contains(got, "\x1b") || !strings.Contains(got, "497 more failures") {
		t.Error(got)
	}
}

func TestPageShowsDangers(t *testing.T) {
	top, _, _ := strings.Cut(written(t, Page{Results: []report.Result{wontBoot}}), "Timeline")
	if !strings.Contains(top, "no disk has the label &lt;data&gt;") || !strings.Contains(top, "missing-device") {
		t.Error(top)
	}
}

func TestBriefSaysWhyAnEvaluationFailed(t *testing.T) {
	const indent = "\n       "
	for reason, want := range map[string]string{
		"error: attribute 'foo' missing" + indent + "at flake.nix:1:2:" + indent + "1| sesame":                 "attribute 'foo' missing",
		"error: the check failed: port 80 is taken":                                                            "the check failed: port 80 is taken",
		"error: Failed assertions:" + indent + indent + "- no root" + indent + "- no loader":                   "Failed assertions: no root",
		"error:" + indent + "… while calling 'head'" + indent + "error: bad option:" + indent + "nginx.enabel": "bad option: nginx.enabel",
		"error: syntax error at a.nix:1:2:" + indent + "1| sesame" + indent + " | ^":                           "syntax error at a.nix:1:2",
		"error: an import failed; last log lines:" + indent + "> sesame":                                       "an import failed; last log lines",
	} {
		if got := briefReason(report.Result{Verdict: verdict.EvalFailed, Reason: message.Of(reason)}); got != "error: "+want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestBriefLeavesOutValues(t *testing.T) {
	const indent = "\n       "
	for reason, want := range map[string]string{
		`cannot coerce a set to a string: { registrar = "sesame"; }`:                                  "cannot coerce a set to a string: …",
		"expected a set but found an integer: 4711":                                                   "expected a set but found an integer: …",
		`attempt to call something which is not a function but a string: "sesame"`:                    "attempt to call something which is not a function but a string: …",
		"cannot compare a string with an integer; values are \"sesame\" and 1":                        "cannot compare a string with an integer; values are …",
		"string 'ses' ame' doesn't represent an absolute path":                                        "string … doesn't represent an absolute path",
		"string 'sesame" + indent + "sesame' doesn't represent an absolute path":                      "string … doesn't represent an absolute path",
		`toInt: Could not convert "sesame" to int.`:                                                   "toInt: Could not convert … to int.",
		`assertion '(token == "sesame")' failed`:                                                      "assertion … failed",
		"parse error at line 1, column 9: invalid string; last read: '\"sesame":                       "parse error at line 1, column 9: invalid string; last read: …",
		`unsupported value { a = 4711; }`:                                                             "unsupported value …",
		"The option `a.b' does not exist. Definition values:" + indent + "- In `c.nix': 4711":         "The option `a.b' does not exist. Definition values: …",
		"[json.exception.parse_error.101] parse error at line 1: last read: 'sesame'":                 "parse error at line 1: last read: …",
		`deploy.settleTime: "ses\"ame": expected a duration such as "30s"`:                            "deploy.settleTime: …: expected a duration such as …",
		"unable to download 'http://a/sesame': HTTP error 401" + indent + `response body: <p id="a">`: "unable to download …: HTTP error 401",
		"undefined variable 'pkgs'":                                                                   "undefined variable 'pkgs'",
		"path '/fleet/web.nix' does not exist":                                                        "path '/fleet/web.nix' does not exist",
	} {
		got := BriefEvalError("error: " + reason)
		if got != "error: "+want {
			t.Errorf("got %q, want %q", got, want)
		}
		if again := BriefEvalError(got); again != got {
			t.Errorf("a stored %q is shown as %q", got, again)
		}
	}
}
