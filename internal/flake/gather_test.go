package flake

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestNoPauseAfterTheLastSystem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := make(chan nodemap.Node, 2)
		a := arrivals{coming: queue}
		for _, waits := range []time.Duration{pause, 0} {
			queue <- nodemap.Node{}
			began := time.Now()
			if got := a.gather(nil, pause); len(got) != 1 || time.Since(began) != waits {
				t.Errorf("%d systems after %v, want one after %v", len(got), time.Since(began), waits)
			}
		}
	})
}

// A build waits for as long as systems keep coming, but not for an evaluation that is stuck.
func TestLongPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		queue := make(chan nodemap.Node, 9)
		go func() {
			for range 3 {
				time.Sleep(longPause - time.Second)
				queue <- nodemap.Node{}
			}
		}()
		a := arrivals{coming: queue}
		if got := a.gather([]nodemap.Node{{}}, longPause); len(got) != 4 || a.hasEnded {
			t.Errorf("got %d systems, and the end is %v", len(got), a.hasEnded)
		}
	})
}
