package cli

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/history"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestARetryDoesNotSkipALostHost(t *testing.T) {
	for v, want := range map[verdict.Verdict]bool{
		verdict.Skipped: false, verdict.NotStarted: false, verdict.BuildFailed: false,
		verdict.Unknown: true, verdict.NoLogin: true, verdict.Unreachable: true, "": true,
	} {
		if got := mayBeCutOff([]history.Last{{Node: "other"}, {Node: "n", Verdict: v}}, "n"); got != want {
			t.Errorf("after %q: got %v, want %v", v, got, want)
		}
	}
}
