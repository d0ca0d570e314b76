package flake

import (
	"context"
	"runtime"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// watchMemory looks at the process after each answer, and stops it if there is no memory for another system.
func (n *nixRun) watchMemory(ctx context.Context, l limits, systems int) {
	resident := func() int64 { return residentMemory(ctx, n.traces.runner, int(n.pid.Load())) }
	h := heap{limits: l}
	hasPreface := n.traces.hasPreface
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for seen := 0; ; {
		select {
		case <-n.ended:
			return
		case <-hasPreface: // the settings of several nodes don't say how large a system is
			h.last, hasPreface = resident(), nil
		case <-ticker.C:
		}
		answered := len(n.traces.between(0, systems))
		if seen < answered && answered < systems && h.full(resident(), freeMemory(ctx, child.Local{}, runtime.GOOS)) {
			n.stop(errFull)
		}
		seen = answered
	}
}

// heap judges the memory of a process that evaluates one system after the other.
type heap struct {
	limits
	// last is the size of the process after the previous system.
	last int64
	// later is the largest growth for any system but the first, which also pays for parsing nixpkgs and for its packages.
	later    int64
	hasFirst bool
}

// full takes the size of the process after a system, and the machine's free memory. It reports whether another system would
// probably exceed the limit, or whether the machine might run out if each process evaluates one more.
func (h *heap) full(now, free int64) bool {
	growth := now - h.last
	h.last = now
	probable, possible := growth/2, growth
	if h.hasFirst {
		h.later = max(h.later, growth)
		probable, possible = h.later, h.later
	}
	h.hasFirst = true
	return now+probable > h.memory || possible*int64(h.processes) > free
}
