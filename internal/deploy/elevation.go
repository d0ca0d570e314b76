package deploy

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/sourcegraph/conc/pool"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// elevationWait is how long a run waits for one host to show whether its user becomes root. A slower host
// shows it in its turn.
const elevationWait = 10 * time.Second

// reportRefused names the nodes of all waves whose users don't become root, together and before the first node is
// deployed. Their results come in their turn, without another try of a password. probed are the nodes that are probed
// ahead anyway. Each of the others costs a login.
func (r *run) reportRefused(ctx context.Context, probed []*deployment) {
	if len(r.nodes) < 2 {
		return
	}
	ends := make([]*verdict.Decision, len(r.nodes))
	work := pool.New().WithMaxGoroutines(probesAhead)
	for i, d := range r.nodes {
		switch {
		case d.decided != nil || len(d.node.Elevate) == 0:
		case slices.Contains(probed, d):
			work.Go(func() { ends[i] = d.earlyEnd() })
		default:
			work.Go(func() { ends[i] = d.tryElevation(ctx) })
		}
	}
	work.Wait()
	for i, end := range ends {
		if end != nil {
			first, _, _ := strings.Cut(end.Reason, "\n") // the results have the advice
			ends[i] = &verdict.Decision{Verdict: end.Verdict, Reason: first}
		}
	}
	r.reportTogether(report.Probe, verdict.ElevationRefused, ends)
}

// earlyEnd waits for the early probe, and returns how it ends the node.
func (a *access) earlyEnd() *verdict.Decision {
	select {
	case <-a.early.done:
		return a.early.probed.end
	case <-time.After(elevationWait):
		return nil
	}
}

// tryElevation becomes root over a connection of its own, and returns how that would end the node.
func (a *access) tryElevation(ctx context.Context) *verdict.Decision {
	trial := &access{fleet: a.fleet, node: a.node}
	defer trial.close()
	connecting, cancel := context.WithTimeout(ctx, elevationWait)
	defer cancel()
	if end := trial.connect(connecting).end; end != nil {
		return end
	}
	// This has the usual limit, because a try that we cut short would use up the password.
	if _, err := trial.readExpected(ctx, remote.Script{Doing: identifying.Doing, Text: identifying.Text}); err != nil {
		return trial.failure(ctx, err).end
	}
	return nil
}

// reportTogether names the nodes that will end with a verdict, and each reason once. ends are by place in the list.
func (r *run) reportTogether(phase report.PhaseName, v verdict.Verdict, ends []*verdict.Decision) {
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
