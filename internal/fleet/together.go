package fleet

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file names early, and together, the nodes whose results may come much later.

const (
	// elevationWait is how long a run waits for the next host to show whether its user becomes root. A slower host
	// shows it in its turn.
	elevationWait = 10 * time.Second
	// othersWait is how long the first node waits until the requirements of the others are known.
	othersWait = 3 * time.Second
)

// reportRefused names the nodes of all waves whose users don't become root, before the first node is deployed. Their
// results come in their turn, without another try of a password. probed are the nodes that are probed ahead anyway. Each of
// the others costs a login.
func (r *Run) reportRefused(probed []*task) {
	nodes := slices.DeleteFunc(slices.Clone(r.nodes), func(t *task) bool { return t.foregone != nil || t.Session.Elevation() == "" })
	if len(r.nodes) < 2 || len(nodes) == 0 {
		return
	}
	type answer struct {
		position int
		refusal  string
	}
	answers := make(chan answer, len(nodes))
	var over atomic.Bool
	defer over.Store(true)
	// A slow try goes on beside the deploy, because cutting it short would use up its password.
	r.closing.Go(func() {
		sideBySide(nodes, probesAhead, func(t *task) {
			if slices.Contains(probed, t) {
				<-t.early.probed.done
				answers <- answer{t.position, reasonOf(t.refused, verdict.ElevationRefused)}
			} else if !over.Load() {
				refusal := ""
				t.early.do(elevationTrial, func() {
					if _, err := t.Inspect(); err == nil {
						refusal = reasonOf(t.tryElevation(), verdict.ElevationRefused)
					}
				})
				answers <- answer{t.position, refusal}
			}
		})
	})
	reasons := make([]string, len(r.nodes))
	defer r.reportTogether(report.Probe, reasons)
	for range nodes {
		select {
		case a := <-answers:
			reasons[a.position], _, _ = strings.Cut(a.refusal, "\n") // the results have the advice
		case <-time.After(elevationWait):
			return
		}
	}
}

// tryElevation logs in and becomes root. It returns how a failure would end the node, or nil.
func (t *task) tryElevation() *verdict.Decision {
	failure := t.askApart(t.lifetime, func(s *session.Session) *cause.Failure {
		_, err := s.Meet(t.lifetime, session.Identifying(true))
		return s.Explain(t.lifetime, err)
	})
	return record.New(t.job).Would(record.Failed{Failure: failure})
}

// reportUnmet names the nodes whose requirements don't hold, before any of them is deployed.
func (r *Run) reportUnmet(ctx context.Context, nodes []*task) {
	if len(nodes) < 2 || !slices.ContainsFunc(nodes, (*task).AsksAhead) {
		return
	}
	<-nodes[0].early.probed.done
	ctx, cancel := context.WithTimeout(ctx, othersWait)
	defer cancel()
	for _, t := range nodes {
		select {
		case <-t.early.probed.done:
		case <-ctx.Done():
		}
	}
	reasons := make([]string, len(r.nodes))
	for _, t := range nodes {
		if t.early.probed.isSet() {
			reasons[t.position] = reasonOf(t.unmet, verdict.Unmet)
		}
	}
	r.reportTogether(report.Checks, reasons)
}

// reasonOf is that of a decision with this verdict; empty for any other.
func reasonOf(d *verdict.Decision, v verdict.Verdict) string {
	if d == nil || d.Verdict != v {
		return ""
	}
	return d.Reason.Whole()
}

// reportTogether names the nodes that have a reason, and each reason once. They are by place in the list.
func (r *Run) reportTogether(phase report.PhaseName, reasons []string) {
	var lines []string
	for _, same := range report.GroupBy(r.nodes, func(t *task) string { return reasons[t.position] }) {
		if reason := reasons[same[0].position]; reason != "" {
			lines = append(lines, strings.Join(nodeNames(same), ", ")+": "+reason)
		}
	}
	r.fleet.reportLines(phase, lines)
}

func (f *Fleet) reportLines(phase report.PhaseName, lines []string) {
	if len(lines) > 0 {
		f.emit(report.Record{Phase: &report.Phase{Time: time.Now(), Name: phase, Detail: strings.Join(lines, "\n")}})
	}
}
