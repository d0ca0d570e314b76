package fleet

import (
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/sourcegraph/conc/iter"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// elevationWait is how long a run waits for the next host to show whether its user becomes root. A slower host
// shows it in its turn.
const elevationWait = 10 * time.Second

// elevation is how the node's user becomes root, as records show it; empty if it doesn't.
func (a *access) elevation() string {
	if id := a.identity(); id == nil || id.Settings.Remote.Elevator == nil {
		return ""
	}
	return a.node.Elevate.String()
}

// reportRefused names the nodes of all waves whose users don't become root, together and before the first node is
// deployed. Their results come in their turn, without another try of a password. probed are the nodes that are probed
// ahead anyway. Each of the others costs a login.
func (r *Run) reportRefused(probed []*deployment) {
	nodes := slices.DeleteFunc(slices.Clone(r.nodes), func(d *deployment) bool { return d.decided != nil || d.elevation() == "" })
	if len(r.nodes) < 2 || len(nodes) == 0 {
		return
	}
	type answer struct {
		position int
		end      *verdict.Decision
	}
	answers := make(chan answer, len(nodes))
	var over atomic.Bool
	defer over.Store(true)
	// A slow try goes on beside the deploy, because cutting it short would use up its password.
	r.closing.Go(func() {
		iter.Iterator[*deployment]{MaxGoroutines: probesAhead}.ForEach(nodes, func(node **deployment) {
			if d := *node; slices.Contains(probed, d) {
				<-d.early.done
				answers <- answer{d.position, d.early.first}
			} else if !over.Load() {
				d.trial.Do(func() { answers <- answer{d.position, d.tryElevation()} })
			}
		})
	})
	ends := make([]*verdict.Decision, len(r.nodes))
	defer r.reportTogether(report.Probe, verdict.ElevationRefused, ends)
	for range nodes {
		select {
		case a := <-answers:
			if a.end != nil {
				first, _, _ := strings.Cut(a.end.Reason, "\n") // the results have the advice
				ends[a.position] = &verdict.Decision{Verdict: a.end.Verdict, Reason: first}
			}
		case <-time.After(elevationWait):
			return
		}
	}
}

// tryElevation becomes root over a connection of its own, and returns how that would end the node.
func (a *access) tryElevation() *verdict.Decision {
	a.scouting.Do(func() {})
	trial := &access{fleet: a.fleet, node: a.node, requires: a.requires}
	defer trial.close()
	if end := trial.connect(a.lifetime).end; end != nil {
		return end
	}
	if _, err := trial.readExpected(a.lifetime, identifyingRoot); err != nil {
		return trial.failure(a.lifetime, err).end
	}
	return nil
}

// reportTogether names the nodes that will end with a verdict, and each reason once. ends are by place in the list.
func (r *Run) reportTogether(phase report.PhaseName, v verdict.Verdict, ends []*verdict.Decision) {
	var reasons []string
	by := map[string][]string{}
	for i, end := range ends {
		if end != nil && end.Verdict == v {
			if by[end.Reason] == nil {
				reasons = append(reasons, end.Reason)
			}
			by[end.Reason] = append(by[end.Reason], r.nodes[i].node.Name)
		}
	}
	var lines []string
	for _, reason := range reasons {
		lines = append(lines, strings.Join(by[reason], ", ")+": "+reason)
	}
	if len(lines) > 0 {
		r.fleet.emit(report.Record{Phase: &report.Phase{Time: time.Now(), Name: phase, Detail: strings.Join(lines, "\n")}})
	}
}
