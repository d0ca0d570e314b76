package screen

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func TestACommandThatNamesAllNodesAppearsOnce(t *testing.T) {
	retry := []report.Command{{Purpose: "again", Line: "deploy-ssh apply web db --retry-failed"}}
	got := jointCommands([]report.Result{{Node: "web", Commands: retry}, {Node: "db", Commands: retry}})
	if len(got) != 1 || len(got[0]) != 1 || got[0][0] != retry[0] {
		t.Errorf("got %v, want %v", got, retry)
	}
}
