package plan

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func TestTrialTextNamesBothFallbacks(t *testing.T) {
	const day = 24 * 60 * 60
	trial := &report.PlannedTrial{
		Protection: report.TrialFull, TimerSeconds: 300, Generation: 4, AgeSeconds: 60, NewLoader: true, SetsEFIVariable: true,
		LastResort: &report.LastResort{Generation: 3, AgeSeconds: 41.5 * day},
	}
	got := trialText(trial) + "\n" + trialAlert(trial)
	for _, want := range []string{"returns to generation 4 (less than a day old)", "goes on to generation 3 (41 days old)", "canTouchEfiVariables", "can't undo a broken one"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing:\n%s", want, got)
		}
	}
}
