package fleet

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// shortBuild is how long builds may take before we name the hosts that don't let us in. Until then, the results come soon enough.
const shortBuild = 3 * time.Second

// refusals are the verdicts that waiting doesn't change. An unreachable host may be up when the builds end.
var refusals = []verdict.Verdict{verdict.HostKeyRefused, verdict.Unpinned, verdict.LoginRefused, verdict.ElevationRefused}

// AllRefuse names the nodes whose users don't become root, while building lasts. It reports whether all hosts have
// refused. Each node then ends with its refusal, so that it needs no system.
func (f *Fleet) AllRefuse(ctx, building context.Context, nodes []nodemap.Node) bool {
	var trials conc.WaitGroup
	defer trials.Wait()
	return f.allRefuse(building, &trials, f.tasks(ctx, nodes, f.Goal), nil)
}

// allRefuse takes what the approached nodes have found, and tries the elevation of the others. Those tries belong to
// trials and may outlast the builds, because cutting one short would use up its password.
func (f *Fleet) allRefuse(building context.Context, trials *conc.WaitGroup, nodes, approached []*task) bool {
	select {
	case <-building.Done():
		return false
	case <-time.After(shortBuild):
	}
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(t *task) bool { return f.foregone(t.job, nil, nil) != nil })
	answers := make(chan *task, len(nodes))
	ask := func(t *task) {
		if slices.Contains(approached, t) {
			t.approach()
		} else if t.Session.Elevation() != "" && !t.second() && building.Err() == nil {
			t.early.do(elevationTrial, func() { t.firstFailure = t.tryElevation() })
		}
		answers <- t
	}
	trials.Go(func() { sideBySide(nodes, probesAhead, ask) })
	refused := make(map[string]*verdict.Decision)
	for range nodes {
		var t *task
		select {
		case <-building.Done():
			return false
		case t = <-answers:
		}
		name, failure := t.job.Node.Name, t.firstFailure
		isRefusal := failure != nil && slices.Contains(refusals, failure.Verdict)
		if isRefusal {
			refused[name] = failure
		}
		if len(refused) == len(nodes) {
			maps.Copy(refused, f.foretold)
			f.foretold = refused
			return true
		}
		if isRefusal || reasonOf(failure, verdict.Unreachable) != "" {
			reason, _, _ := strings.Cut(failure.Reason.Whole(), "\n") // the results have the advice
			f.reportLines(report.Probe, []string{name + ": " + reason})
		}
	}
	return false
}
