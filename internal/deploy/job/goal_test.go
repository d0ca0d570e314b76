package job

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// Only a goal that makes a host run and boot the wanted system reports it as wanted.
func TestWordsOfGoalsApart(t *testing.T) {
	for _, goal := range Goals() {
		if full, reported := goal.Activates() && goal.Boots(), report.Done(goal.String()) == "as wanted"; full != reported {
			t.Errorf("--goal %s: a host is as wanted: %v, and reported to be: %v", goal, full, reported)
		}
	}
}
