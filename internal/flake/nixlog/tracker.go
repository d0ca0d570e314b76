package nixlog

import (
	"slices"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/building"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// Tracker reports the builds of one machine as a whole, although they may take several runs of Nix. A nil Tracker reports nothing.
type Tracker struct {
	// Report receives the packages that Nix is about to compile, and then a status each second.
	Report func(building.Status)

	mu    sync.Mutex
	nodes []building.Node
	// earlier are the counts of the runs that have ended, and named the packages that have been reported.
	earlier building.Counts
	named   map[string]bool
	// isShown says that a status has been reported, so the end of a run must be too.
	isShown bool
}

// Wanted has the results that a run of Nix is asked for, by node.
type Wanted map[string][]nodemap.Need

// Set notes the state of a node outside a run of Nix.
func (t *Tracker) Set(name string, state building.State) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.IndexFunc(t.nodes, func(n building.Node) bool { return n.Name == name }); i < 0 {
		t.nodes = append(t.nodes, building.Node{Name: name, State: state})
	} else if t.nodes[i].State != state {
		t.nodes[i] = building.Node{Name: name, State: state}
	}
}

// announce reports the packages of a run, except those that an earlier run had too.
func (t *Tracker) announce(work *building.Work) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.named == nil {
		t.named = map[string]bool{}
	}
	var names []string
	for _, drv := range work.Packages() {
		if name := building.Name(drv); !t.named[name] {
			t.named[name] = true
			names = append(names, name)
		}
	}
	if len(names) > 0 {
		t.Report(building.Status{Compiles: names})
	}
}

// update reports the status of a run together with the earlier runs, and with the nodes that are not part of it.
func (t *Tracker) update(s building.Status) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, known := range t.nodes {
		if j := slices.IndexFunc(s.Nodes, func(n building.Node) bool { return n.Name == known.Name }); j >= 0 {
			t.nodes[i] = s.Nodes[j]
		}
	}
	s.Nodes = slices.Clone(t.nodes)
	s.Counts = s.Plus(t.earlier)
	if s.Ended {
		t.earlier = s.Counts
	} else if s.Counts != (building.Counts{}) || len(s.Running) > 0 {
		t.isShown = true
	}
	if t.isShown {
		t.Report(s)
	}
}
