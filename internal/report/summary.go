package report

import (
	"cmp"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Outcome is the last record of a node, by which a run is judged.
type Outcome interface {
	// outcome has the node, its verdict if it has one, and the exit code of a run in which it is alone.
	outcome() (node string, v verdict.Verdict, exitCode int)
}

// Summarize makes the summary of a run from the last records of its nodes, in list order.
func Summarize[T Outcome](nodes []T, interrupted bool, took time.Duration) *Summary {
	s := &Summary{Time: time.Now(), Interrupted: interrupted, Failed: []string{}, Seconds: took.Seconds()}
	var codes []int
	for _, n := range nodes {
		node, v, code := n.outcome()
		if v == verdict.Skipped {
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

func (r Result) outcome() (string, verdict.Verdict, int) {
	return r.Node, r.Verdict, r.Verdict.ExitCode()
}

// A node that an apply would change has no verdict yet, and counts as good.
func (p Planned) outcome() (string, verdict.Verdict, int) {
	return p.Node, p.Verdict, cmp.Or(p.Verdict, verdict.Switched).ExitCode()
}

func (s Status) outcome() (string, verdict.Verdict, int) {
	code := verdict.ExitGood
	switch {
	case s.Verdict != "", s.SecretsUnread:
		code = verdict.ExitFailed
	case s.Condition == Broken:
		code = verdict.ExitBroken
	case len(s.Drift) > 0:
		code = verdict.ExitDrift
	}
	return s.Node, s.Verdict, code
}

func (e Exec) outcome() (string, verdict.Verdict, int) {
	code := verdict.ExitFailed
	switch {
	case e.Good():
		code = verdict.ExitGood
	case e.Verdict == verdict.Unknown:
		code = verdict.ExitUnknown
	}
	return e.Node, e.Verdict, code
}
