package fleet

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// probesAhead is how many nodes are connected to and probed before their turn. Each
// keeps an ssh process and a session of its host until then.
const probesAhead = 16

// plannedProbeAge is how old a probe may be where a plan is applied. That is to be done on
// hosts that have not moved, so they are probed once more before the first change.
const plannedProbeAge = 5 * time.Second

// prepare makes a node ready to be contacted.
func (a *access) prepare(ctx context.Context, f *Fleet, position int, node nodemap.Node, question remote.Script) {
	a.fleet, a.node, a.question, a.position = f, node, question, position
	a.announced = node.Toplevel.String()
	a.begun, a.early.done = make(chan struct{}), make(chan struct{})
	a.lifetime, a.release = context.WithCancel(ctx)
}

// earlyProbe is a connection and a probe that may be made before the node's turn.
type earlyProbe struct {
	// started is set by the goroutine that makes the probe. done is closed when the probe has ended.
	started atomic.Bool
	done    chan struct{}
	// connected and probed are the two phases. Their records come in the node's turn.
	connected, probed performed
	// first is how the first probe has ended the node. Unlike probed, it stays as it is.
	first *verdict.Decision
	// asked is what access.asks found. It decides nothing, but is known before the node's turn.
	asked outcome
	// changed is how many hosts the run had changed when the probe began. A host that was still
	// changing doesn't count: the probe may have come too early.
	changed int64
}

// probeAhead probes the nodes in their order, side by side and before their turn. The returned
// function waits until each node has begun, or is known never to begin.
func probeAhead(nodes []*access) (wait func()) {
	var pinned []*access
	for _, a := range nodes {
		if len(a.candidate().pins) > 0 {
			pinned = append(pinned, a)
		}
	}
	for _, a := range nodes {
		a.pinned = pinned
	}
	var probing conc.WaitGroup
	window := make(chan struct{}, probesAhead)
	probing.Go(func() {
		for _, a := range nodes {
			select {
			case <-a.begun: // it probes for itself
			case window <- struct{}{}:
				probing.Go(func() {
					a.probeOnce()
					<-a.begun
					<-window
				})
			}
		}
	})
	return probing.Wait
}

// probeOnce makes the early probe, or waits for the goroutine that does.
func (a *access) probeOnce() {
	if a.early.started.CompareAndSwap(false, true) {
		a.connectAndProbe(a.lifetime)
		a.early.first = a.early.probed.end
		close(a.early.done)
	}
	<-a.early.done
}

// abandon ends an early probe that is under way, and lets none begin.
func (a *access) abandon() {
	a.release()
	if a.early.started.CompareAndSwap(false, true) {
		close(a.early.done)
	}
	<-a.early.done
}

func (a *access) connectAndProbe(ctx context.Context) {
	a.early.changed = a.fleet.changed.Load()
	a.early.connected, a.early.probed, a.early.asked = a.measure(ctx, report.Connect, a.connect), performed{}, outcome{}
	if a.early.connected.end == nil {
		a.early.probed = a.measure(ctx, report.Probe, a.probe)
	}
	if a.asks != nil && a.answered && a.early.probed.end == nil {
		a.early.asked = contained(ctx, a.asks)
	}
}

// enter lets a verb into the host when the node's turn has come. It returns the phases that this
// took. The host may be worked on unless the last of them has an end. enter repeats a probe that is
// too old or whose connection is gone.
func (a *access) enter(ctx context.Context) []performed {
	a.probeOnce()
	all := []performed{a.early.connected}
	if a.worthRetrying() {
		a.close()
		a.overtaken = false
		a.connectAndProbe(ctx)
		all = append(all, a.early.connected)
	}
	switch {
	case a.early.connected.end != nil:
		return all
	case a.answered && a.outdated():
		a.reconnects += a.early.probed.reconnects // whose record this one replaces
		return append(all, a.probeAgain(ctx))
	}
	if a.answered {
		a.awaitProof(ctx)
	}
	return append(all, a.compare(a.early.probed))
}

// proofWait bounds how long a node without proof waits for pinned ones.
const proofWait = 15 * time.Second

// unproven reports whether the map has nothing that proves which machine the node means.
func (a *access) unproven() bool {
	c := a.candidate()
	return len(c.pins) == 0 && c.expects == ""
}

// awaitProof waits for the early probes of pinned nodes if nothing proves that this node means its
// machine. One of them may mean the same machine, and who answers first must not decide. Nodes
// further on are probed only after this one has ended.
func (a *access) awaitProof(ctx context.Context) {
	if !a.unproven() {
		return
	}
	limit := time.NewTimer(proofWait)
	defer limit.Stop()
	for _, other := range a.pinned {
		if other.position >= a.position+probesAhead {
			return
		}
		select {
		case <-other.early.done:
		case <-limit.C:
			return
		case <-ctx.Done():
			return
		}
	}
}

// noAnswer are the verdicts of a host that could not be probed.
var noAnswer = []verdict.Verdict{verdict.Unreachable, verdict.HostKeyRefused, verdict.LoginRefused, verdict.ElevationRefused}

// worthRetrying reports whether a failed probe may succeed by now. That is so if it is old or, one
// node at a time, if an earlier node has changed meanwhile: that may be the gateway to this one. The
// latter doesn't repeat a rejected login, because hosts count those.
func (a *access) worthRetrying() bool {
	end := a.early.connected.end
	if end == nil {
		end = a.early.probed.end
	}
	if a.answered || end == nil || !slices.Contains(noAnswer, end.Verdict) {
		return false
	}
	gateway := a.fleet.oneByOne() && a.fleet.changed.Load() != a.early.changed
	return a.tooOld() || gateway && end.Verdict == verdict.Unreachable
}

// outdated reports whether the host has to be probed again before anything is done there.
func (a *access) outdated() bool {
	return !a.remote.Alive() || a.lost || a.tooOld()
}

func (a *access) tooOld() bool { return a.overtaken || time.Since(a.triedAt) > a.probeAge() }

// probeAge is how old a probe may be when the host is worked on.
func (a *access) probeAge() time.Duration {
	limit := a.fleet.Limits.ProbeAge
	if limit == 0 {
		limit = DefaultProbeAge
	}
	if a.fleet.Planned != nil {
		limit = min(limit, plannedProbeAge)
	}
	return limit
}

// probeAgain repeats the probe of a host that has answered before.
func (a *access) probeAgain(ctx context.Context) performed {
	age := time.Since(a.triedAt)
	p := a.compare(a.measure(ctx, report.Probe, a.probe))
	if !a.overtaken {
		p.notes = append(p.notes, fmt.Sprintf("probed again: the first probe was %.0f s old", age.Seconds()))
	}
	a.overtaken = false
	return p
}
