package deploy

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
)

func TestApplyIsOfferedOnlyWhereItHelps(t *testing.T) {
	for closer, want := range map[drift.Closer]bool{drift.Apply: true, drift.Change: true, "": false} {
		s := report.Status{
			Drift:  []string{"the deploy is unfinished", "a check fails"},
			Beside: []drift.Part{{Items: []drift.Item{{Step: "health", State: drift.Differs, ClosedBy: closer}}}},
		}
		if got := applyHelps(&s); got != want {
			t.Errorf("closed by %q: got %v", closer, got)
		}
	}
}
