package plan

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestAnInterruptedPlanPredictsNoFailure(t *testing.T) {
	all := []report.Planned{{Node: "web", Verdict: verdict.NotStarted, Reason: message.Of("interrupted during the build on the host")}}
	text := Form{}.Show(all, *report.Summarize(all, true, 0), screen.Layout{Width: 80}, false)
	if strings.Contains(text, "would fail") || !strings.Contains(text, "There is no plan for web.") {
		t.Error(text)
	}
}
