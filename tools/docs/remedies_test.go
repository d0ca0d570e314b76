package docs

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestEveryFailureHasARemedy(t *testing.T) {
	for _, r := range verdict.Table() {
		if got := remedy(r); r.Class != verdict.Good && (got == "" || got == verdict.FixAndRetry) {
			t.Errorf("%s: %q doesn't help somebody who has only the verdict", r.Verdict, got)
		}
	}
}
