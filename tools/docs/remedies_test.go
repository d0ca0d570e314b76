package docs

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestMeaningDoesNotGuessTheRunningSystem(t *testing.T) {
	for _, r := range verdict.Table() {
		if got := meaning(r); r.HostChanged == verdict.Maybe && strings.Contains(got, "runs the new system") {
			t.Errorf("%s: %q, but the host may run its old one", r.Verdict, got)
		}
	}
}

func TestEveryFailureHasARemedy(t *testing.T) {
	for _, r := range verdict.Table() {
		if got := remedy(r); r.Class != verdict.Good && (got == "" || got == verdict.FixAndRetry) {
			t.Errorf("%s: %q doesn't help somebody who has only the verdict", r.Verdict, got)
		}
	}
}
