package flake

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestNoPauseAfterTheLastSystem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		coming := make(chan nodemap.Node, 2)
		for _, tt := range []struct {
			expected int
			waits    time.Duration
		}{{2, pause}, {1, 0}} {
			coming <- nodemap.Node{}
			began := time.Now()
			if got := gather(coming, tt.expected, false); len(got) != 1 || time.Since(began) != tt.waits {
				t.Errorf("%d of %d systems after %v, want one after %v", len(got), tt.expected, time.Since(began), tt.waits)
			}
		}
	})
}
