package fleet

import (
	"context"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// link gives each node the earlier nodes of the run that it waits for. A goal that changes no host has no order.
func (r *Run) link() {
	if !r.fleet.Goal.ChangesHosts() {
		return
	}
	earlier := map[string]*deployment{}
	for _, d := range r.nodes {
		for _, name := range d.node.Awaits {
			if other := earlier[name]; other != nil {
				d.awaits = append(d.awaits, other)
			}
		}
		earlier[d.node.Name] = d
	}
}

// ready reports whether all nodes that d waits for have ended.
func (r *Run) ready(d *deployment) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !slices.ContainsFunc(d.awaits, func(other *deployment) bool { return r.results[other.position] == nil })
}

// takeReady waits until one of the nodes is ready, and returns the first such node and the others. The wait ends, because
// the first node waits only for nodes that have begun.
func (r *Run) takeReady(nodes []*deployment) (*deployment, []*deployment) {
	for {
		if i := slices.IndexFunc(nodes, r.ready); i >= 0 {
			return nodes[i], slices.Concat(nodes[:i], nodes[i+1:])
		}
		<-r.oneEnded
	}
}

// heldBack says why a node that is ready doesn't begin; empty if it does. A rollback keeps the order, but one host's
// failure must not keep another on a bad system.
func (r *Run) heldBack(ctx context.Context, d *deployment) string {
	if d.failed() {
		return ""
	}
	if why := r.stopReason(ctx); why != "" || r.fleet.Rollback != nil {
		return why
	}
	for _, other := range d.awaits {
		if v := r.results[other.position].Verdict; !v.Good() && v != verdict.Skipped {
			return dependsOn(other, v)
		}
	}
	return ""
}

func dependsOn(other *deployment, v verdict.Verdict) string {
	return fmt.Sprintf("it depends on %s, which is %s", other.node.Name, v)
}

// behindSkipped ends a node that depends on an offline host by its name, or on such a node; nil for any other.
// Whoever writes "*" or a tag means those that are there.
func (r *Run) behindSkipped(d *deployment) *verdict.Decision {
	i := slices.IndexFunc(d.awaits, func(other *deployment) bool {
		return other.leftOut() && (other.decided.Verdict != verdict.Skipped || slices.Contains(d.node.DependsOn, other.node.Name))
	})
	if i < 0 || r.fleet.Rollback != nil {
		return nil
	}
	return &verdict.Decision{Verdict: verdict.NotStarted, Reason: dependsOn(d.awaits[i], d.awaits[i].decided.Verdict)}
}

// awaitedChange reports whether this run has changed a host that the node depends on.
func (r *Run) awaitedChange(d *deployment) bool {
	return slices.ContainsFunc(d.awaits, func(other *deployment) bool { return r.results[other.position].HostChanged != verdict.No })
}
