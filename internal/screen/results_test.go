package screen

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestEveryFormOfAResultNamesAReboot(t *testing.T) {
	results := []report.Result{{Node: "web1", Verdict: verdict.Switched, Rebooted: true}, {Node: "web2", Verdict: verdict.Switched}}
	forms := map[string]string{"Markdown": (&Text{results: results}).resultsMarkdown(report.Summary{})}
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
	refused := func(node, reason string, commands ...report.Command) report.Result {
		return report.Result{Node: node, Verdict: verdict.Refused, HostChanged: verdict.No, Meaning: "It was refused.", Reason: message.Of(reason), Commands: commands}
	}
	lift := report.Command{Purpose: "lift", Line: "deploy-ssh freeze --lift"}
	results := []report.Result{refused("a", "frozen by ann", lift), refused("b", "frozen by ann", lift), refused("c", "no room")}
	for _, b := range []brevity{long, short} {
		text := Layout{Width: 80, brevity: b}.summary(results, succeeded, report.Summary{Failed: []string{"a", "b", "c"}})
		isNamedOnce := strings.Count(text, "frozen by ann") == 1 && strings.Contains(text, "a, b  refused (host not changed)")
		if !isNamedOnce || strings.Contains(text, "state") || !strings.HasSuffix(text, "; failed: c; frozen: a, b\n") {
			t.Errorf("got:\n%s", text)
		}
	}
}
