package job_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
)

func TestValuesOfTheGoalFlag(t *testing.T) {
	for _, text := range []string{"build", "push", "dry-activate", "test", "boot", "switch"} {
		var g job.Goal
		if err := g.Set(text); err != nil || g.String() != text {
			t.Errorf("%q: got %q, %v", text, g, err)
		}
	}
	for _, text := range []string{"", "swich", "secrets", "visit"} {
		if err := new(job.Goal).Set(text); err == nil || !strings.Contains(err.Error(), "boot, switch") {
			t.Errorf("%q: got %v, want the list of goals", text, err)
		}
	}
}
