package fleet

import (
	"context"
	"slices"
	"sync/atomic"

	"github.com/sourcegraph/conc/iter"
)

// identify asks the host who it is, over a connection of its own. A failure shows in the node's turn.
func (a *access) identify(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, proofWait)
	defer cancel()
	scout := &access{fleet: a.fleet, node: a.node, position: a.position, question: identifying}
	defer scout.close()
	if scout.connect(ctx).end == nil {
		scout.probe(ctx)
	}
}

// mayLoseTo reports whether another node would get the machine with this id if its host gave that id, too.
func (c candidate) mayLoseTo(other candidate, id string) bool {
	return other.expects == "" && other.precedes(c, id) && !provenDifferent(c, other)
}

// rivalsAnswered reports whether the node lacks its closure, and all others that could take its machine from it have said
// who they are. It asks those whose systems still build.
func (d *deployment) rivalsAnswered(others []*deployment) bool {
	id := d.machineToSupply()
	if id == "" {
		return false
	}
	answered := iter.Mapper[*deployment, bool]{MaxGoroutines: probesAhead}.Map(others, func(other **deployment) bool {
		o := *other
		if !d.candidate().mayLoseTo(o.candidate(), id) {
			return true
		}
		if o.early.started.Load() {
			<-o.early.done
		} else {
			o.scouting.Do(func() { o.identify(o.lifetime) })
		}
		return d.fleet.machines.hasAnswered(o.node.Name)
	})
	return !slices.Contains(answered, false)
}

// machineToSupply is the machine id of a probed host that lacks its closure before its turn; else empty.
func (d *deployment) machineToSupply() string {
	d.supply.deciding.Lock()
	defer d.supply.deciding.Unlock()
	select {
	case <-d.begun:
	default:
		if d.supply.early == nil && d.answered && d.lacksClosure() {
			return d.host.MachineID
		}
	}
	return ""
}

// hasAnswered reports whether a node's host has given its machine id.
func (m *machines) hasAnswered(node string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, nodes := range m.answers {
		if slices.ContainsFunc(nodes, func(c candidate) bool { return c.node == node }) {
			return true
		}
	}
	return false
}

// once is [sync.Once], but waits on a channel: a test's clock stands still while a goroutine waits for a mutex.
type once struct{ done atomic.Pointer[chan struct{}] }

func (o *once) Do(f func()) {
	done := make(chan struct{})
	if !o.done.CompareAndSwap(nil, &done) {
		<-*o.done.Load()
		return
	}
	defer close(done)
	f()
}
