package job_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestRollbackOfAHostThatCominManages(t *testing.T) {
	afterComin := all(recorded("ours", 3, 4, ""), func(w *world) {
		for i := range w.Host.Changes {
			w.Host.Changes[i].Before.Running = system(9)
		}
	})
	situations{
		"we have replaced its system": {afterComin, goesOn, activates(9), says("from another profile")},
		"its system runs":             {runs(9), refused(`in the profile "comin"`)},
		"--to chooses a generation":   {runs(9), rollbackTo(3), goesOn, goesTo(3)},
	}.run(t, rollsBack, func(w *world) {
		w.Host.OtherProfiles = []host.Generation{{Label: "comin", System: system(9), Time: today}}
	})
}
