package report

import (
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Outcome is the last record of a node, by which a run is judged.
type Outcome interface {
	// outcome names the node and the exit code of a run in which it is alone.
	outcome() (node string, exitCode int)
	skipped() bool
}

// Summarize makes the summary of a run from the last records of its nodes, in list order.
func Summarize[T Outcome](nodes []T, interrupted bool, took time.Duration) *Summary {
	s := &Summary{Time: time.Now(), Interrupted: interrupted, Failed: []string{}, Seconds: took.Seconds()}
	var codes []int
	for _, n := range nodes {
		node, code := n.outcome()
		if n.skipped() {
			s.Skipped = append(s.Skipped, node)
			continue
		}
		command, _ := any(n).(Exec)
		if code != verdict.ExitGood && !command.NoEntries {
			s.Failed = append(s.Failed, node)
		}
		codes = append(codes, code)
	}
	if results, ok := any(nodes).([]Result); ok {
		s.FailedBy = GroupByVerdict(results)
	}
	s.ExitCode = verdict.ExitCode(codes, interrupted)
	return s
}

func (r Result) skipped() bool { return r.Verdict == verdict.Skipped }

func (p Planned) skipped() bool { return p.Verdict == verdict.Skipped }

func (s Status) skipped() bool { return s.Verdict == verdict.Skipped }

func (f Facts) skipped() bool { return f.Verdict == verdict.Skipped }

func (e Exec) skipped() bool { return e.Verdict == verdict.Skipped }

func (r Result) outcome() (string, int) { return r.Node, r.Verdict.ExitCode() }

// A node that an apply would change has no verdict yet.
func (p Planned) outcome() (string, int) {
	if p.Verdict == "" {
		return p.Node, verdict.ExitGood
	}
	return p.Node, p.Verdict.ExitCode()
}

func (s Status) outcome() (string, int) {
	switch {
	case s.Verdict != "", s.SecretsUnread:
		return s.Node, verdict.ExitFailed
	case s.Condition == Broken:
		return s.Node, verdict.ExitBroken
	case len(s.Drift) > 0:
		return s.Node, verdict.ExitDrift
	}
	return s.Node, verdict.ExitGood
}

func (e Exec) outcome() (string, int) {
	switch {
	case e.Good():
		return e.Node, verdict.ExitGood
	case e.Verdict == verdict.Unknown:
		return e.Node, verdict.ExitUnknown
	}
	return e.Node, verdict.ExitFailed
}
