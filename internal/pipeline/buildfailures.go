package pipeline

import (
	"cmp"
	"strings"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// seenFailures has Nix's errors about the builds that have failed so far on any machine, by node.
type seenFailures struct {
	mu     sync.Mutex
	errors map[string]string
}

// noteBuildFailures lets the pipeline see the failed builds among its records.
func (p *Pipeline) noteBuildFailures() {
	emit := p.Emit
	p.builds.seen.errors = map[string]string{}
	p.Emit = func(r report.Record) {
		if r.Progress != nil && r.Progress.Builds != nil && r.Progress.Builds.Failure != nil {
			status := r.Progress.Builds
			failedNodes := p.builds.seen.add(status.Failure.Nodes, status.Failure.Error)
			status.Failure.IsLast = status.Ended && failedNodes == len(p.Nodes)
		}
		emit(r)
	}
}

// add notes an error for some nodes, and returns how many nodes have one now.
func (s *seenFailures) add(nodes []string, text string) int {
	const enough = 1 << 20 // bytes for a node; its host may send any number of errors
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, node := range nodes {
		if len(s.errors[node]) < enough {
			s.errors[node] = strings.TrimSpace(s.errors[node] + "\n" + text)
		}
	}
	return len(s.errors)
}

// reportStop passes on the failures of a deploy that has ended before the first node's turn, if it has seen any. All
// builds must have ended.
func (p *Pipeline) reportStop() {
	if p.Stopped == nil || !p.Verb.Has(deploys) || p.hasBegunTurns {
		return
	}
	var nodes []report.Planned
	hasFailures := false
	for _, n := range p.Nodes {
		buildError := p.builds.seen.errors[n.Name]
		if err := p.builds.failed[n.Name]; err != nil {
			buildError = err.Error()
		}
		v := verdict.NotStarted
		switch {
		case n.EvalError != "":
			v = verdict.EvalFailed
		case buildError != "":
			v = verdict.BuildFailed
		}
		hasFailures = hasFailures || v != verdict.NotStarted
		reason := cmp.Or(n.EvalError, buildError, "the run ended before this node's turn")
		nodes = append(nodes, report.Planned{Node: n.Name, Wanted: n.Toplevel.String(), Verdict: v, Reason: message.Of(reason), Meaning: v.Row().Meaning, Next: v.Row().Next})
	}
	if hasFailures {
		p.Stopped(nodes)
	}
}
