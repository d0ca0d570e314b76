package plan

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestMarkdownKeepsACommandInOnePiece(t *testing.T) {
	stepping, refused := switching("web1"), switching("web2")
	stepping.Steps = []steps.Planned{{Name: "dump", Part: steps.Before, State: steps.Runs, Command: "pg_dump -Fc shop >/backup/`date`"}}
	refused.Now, refused.Verdict = &report.PlannedHost{}, verdict.Refused
	refused.Commands = []report.Command{{Purpose: "pull", Line: "git -C /srv/fleet pull"}}
	text := Form{Markdown: true}.Show([]report.Planned{stepping, refused}, report.Summary{}, screen.Layout{}, false)
	for _, want := range []string{"dump: will run: `` pg_dump -Fc shop >/backup/`date` ``\n", "- **pull** `git -C /srv/fleet pull`\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in:\n%s", want, text)
		}
	}
}
