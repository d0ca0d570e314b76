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

// WatchRefusals names the nodes whose users don't become root, until the builds have ended and end is called. If all
// hosts refuse, it calls stopBuilds, and each node ends with its refusal.
func (f *Fleet) WatchRefusals(ctx context.Context, nodes []nodemap.Node, stopBuilds func()) (end func()) {
	var trials conc.WaitGroup
	endWatch := f.watchRefusals(&trials, f.tasks(ctx, nodes, f.Goal), nil, stopBuilds)
	return func() {
		endWatch()
		trials.Wait()
	}
}

// watchRefusals takes what the approached nodes have found, and tries the elevation of the others. Those tries belong to
// trials and may outlast end, because cutting one short would use up its password.
func (f *Fleet) watchRefusals(trials *conc.WaitGroup, nodes, approached []*task, stopBuilds func()) (end func()) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(t *task) bool { return f.foregone(t.job, nil, nil) != nil })
	ended, answers := newSignal(), make(chan *task, len(nodes))
	ask := func(t *task) {
		if slices.Contains(approached, t) {
			t.approach()
		} else if t.Session.Elevation() != "" && !t.second() && !ended.isSet() {
			t.early.do(elevationTrial, func() { t.firstFailure = t.tryElevation() })
		}
		answers <- t
	}
	var watching conc.WaitGroup
	watching.Go(func() {
		select {
		case <-ended.done:
			return
		case <-time.After(shortBuild):
		}
		trials.Go(func() { sideBySide(nodes, probesAhead, ask) })
		if f.allRefuse(len(nodes), answers, ended) {
			stopBuilds()
		}
	})
	return func() {
		ended.set()
		watching.Wait()
	}
}

// allRefuse shows the failures among so many answers as they come. If all are refusals, those become the nodes' results.
func (f *Fleet) allRefuse(count int, answers <-chan *task, ended signal) bool {
	refused := make(map[string]*verdict.Decision)
	for range count {
		var t *task
		select {
		case <-ended.done:
			return false
		case t = <-answers:
		}
		name, failure := t.job.Node.Name, t.firstFailure
		isRefusal := failure != nil && slices.Contains(refusals, failure.Verdict)
		if isRefusal {
			refused[name] = failure
		}
		if len(refused) == count {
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
