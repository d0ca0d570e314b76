package screen

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestEveryFormOfAResultNamesAReboot(t *testing.T) {
	for _, v := range []verdict.Verdict{verdict.Switched, verdict.Degraded} {
		namesTheReboot(t, []report.Result{{Node: "web1", Verdict: v, Rebooted: true}, {Node: "web2", Verdict: v}})
	}
}

func namesTheReboot(t *testing.T, results []report.Result) {
	t.Helper()
	forms := map[string]string{"Markdown": (&Text{results: results}).resultsMarkdown(report.Summary{}), "brief": Brief{Results: results}.String()}
	for name, b := range map[string]brevity{"long": long, "short": short, "folded": folded, "clipped": clipped} {
		forms[name] = Layout{Width: 80, brevity: b}.summary(results, succeeded, report.Summary{})
	}
	for name, text := range forms {
		var lines []string
		for line := range strings.Lines(text) {
			if strings.Contains(line, "rebooted") {
				lines = append(lines, line)
			}
		}
		if len(lines) != 1 || !strings.Contains(lines[0], "web1") || strings.Contains(lines[0], "web2") {
			t.Errorf("%s: expected one line about the reboot of web1:\n%s", name, text)
		}
	}
}

func TestFrozenHostsShareOneRefusal(t *testing.T) {
	refused := func(node, reason, meaning string) report.Result {
		return report.Result{Node: node, Verdict: verdict.Refused, HostChanged: verdict.No, Meaning: meaning, Reason: message.Of(reason)}
	}
	results := []report.Result{
		refused("a", "frozen by ann", advice.FrozenMeaning), refused("b", "frozen by ann", advice.FrozenMeaning), refused("c", "no room", "It was refused."),
	}
	for _, b := range []brevity{long, short} {
		text := Layout{Width: 80, brevity: b}.summary(results, succeeded, report.Summary{Failed: []string{"a", "b", "c"}})
		isNamedOnce := strings.Count(text, "frozen by ann") == 1 && strings.Contains(text, "a, b  refused (host not changed)")
		if !isNamedOnce || strings.Contains(text, "state") || !strings.HasSuffix(text, "; failed: c; frozen: a, b\n") {
			t.Errorf("got:\n%s", text)
		}
	}
}
