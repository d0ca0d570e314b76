package screen

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestCommandAfterASuccessIsNotWrapped(t *testing.T) {
	const line = "deploy-ssh exec web --root -- systemctl start firewall.service nginx.service"
	good := []report.Result{{Node: "web", Verdict: verdict.Unchanged, Commands: []report.Command{{Purpose: "start", Line: line}}}}
	on := Layout{Width: 80}
	for _, text := range []string{on.successes(good), on.sharedChanges(good)} {
		if !strings.Contains(text, line+"\n") {
			t.Errorf("the command can't be pasted:\n%s", text)
		}
	}
}
