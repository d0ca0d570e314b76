package nixlog

import (
	"maps"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
)

// Tracker reports the builds of one machine as a whole, although they may take several runs of Nix. A nil Tracker reports nothing.
type Tracker struct {
	report func(building.Status)

	mu    sync.Mutex
	nodes map[string]building.Node
	// earlier are the counts of the runs that have ended, and named the packages that have been reported.
	earlier building.Counts
	named   map[string]bool
	// isShown says that a status has been reported, so the end of a run must be too.
	isShown bool
}

// NewTracker returns a tracker that reports the packages that Nix is about to compile, and then a status each second.
func NewTracker(report func(building.Status)) *Tracker {
	return &Tracker{report: report, nodes: map[string]building.Node{}, named: map[string]bool{}}
}

// Set notes the state of a node outside a run of Nix.
func (t *Tracker) Set(name string, state building.State) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.nodes[name].State != state {
		t.nodes[name] = building.Node{State: state}
	}
}

// Wait reports that no build runs, and why.
func (t *Tracker) Wait(why string) {
	if t != nil {
		t.update(building.Status{Running: []building.Activity{{Detail: why, Since: time.Now()}}})
	}
}

// fail reports a failed build. hasEnded says that Nix has exited.
func (t *Tracker) fail(failure building.Failure, hasEnded bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.report(building.Status{Failure: &failure, Ended: hasEnded})
}

// announce reports the packages of a run, except those that an earlier run had too.
func (t *Tracker) announce(work *building.Work) {
	t.mu.Lock()
	defer t.mu.Unlock()
	var names []string
	for _, drv := range work.Packages() {
		if name := building.Name(drv); !t.named[name] {
			t.named[name] = true
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		t.report(building.Status{Compiles: names})
	}
}

// update reports the status of a run together with the earlier runs, and with the nodes that are not part of it.
func (t *Tracker) update(s building.Status) {
	t.mu.Lock()
	defer t.mu.Unlock()
	maps.Copy(t.nodes, s.Nodes)
	s.Nodes = maps.Clone(t.nodes)
	s.Counts = s.Plus(t.earlier)
	if s.Ended {
		t.earlier = s.Counts
	} else if s.Counts != (building.Counts{}) || len(s.Running) > 0 {
		t.isShown = true
	}
	if t.isShown {
		t.report(s)
	}
}
