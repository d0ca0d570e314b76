package history

import (
	"cmp"
	"maps"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Lockouts returns, by node, each result "no-login" or "unknown" after which no run has settled the host. For a run
// that was killed, the result has a system only if the host has not answered since its reboot.
func Lockouts(runs []Run) map[string]report.Result {
	last := map[string]report.Result{}
	for _, run := range runs {
		for _, r := range run.effects() {
			if run.Running && r.From == nil {
				continue // the node has no result yet, as in the run that asks
			}
			// A failed step settles nothing: whoever has cut the host off can cut a step, too.
			settles := run.settles() && (r.Verdict.Good() || r.Verdict.Row().HostChanged != verdict.No && r.Verdict != verdict.AfterFailed)
			if (locksOut(r) || settles) && r.Time.After(last[r.Node].Time) {
				last[r.Node] = r
			}
		}
	}
	maps.DeleteFunc(last, func(_ string, r report.Result) bool { return !locksOut(r) })
	for node, r := range last {
		r.Toplevel = cmp.Or(r.Toplevel, awaitedSystem(runs, node))
		last[node] = r
	}
	return last
}

func beginsReboot(r report.Record) bool {
	return r.Progress != nil && r.Progress.Begins && r.Progress.Phase == report.Reboot
}

// awaitedSystem returns the system into which a run has rebooted the node's host; empty if the host has answered since.
func awaitedSystem(runs []Run, node string) (system string) {
	var newest time.Time
	for _, run := range runs {
		wanted := ""
		for _, r := range run.Records {
			hasAnswered := r.Phase != nil && r.Phase.OK && (r.Phase.Name == report.Probe || r.Phase.Name == report.Reboot)
			switch {
			case r.Announce != nil && r.Announce.Node == node:
				wanted = r.Announce.Toplevel
			case beginsReboot(r) && r.Progress.Node == node && r.Progress.Time.After(newest):
				system, newest = wanted, r.Progress.Time
			case hasAnswered && r.Phase.Node == node && r.Phase.Time.After(newest):
				system, newest = "", r.Phase.Time
			}
		}
	}
	return system
}

func locksOut(r report.Result) bool {
	return r.Verdict == verdict.NoLogin || r.Verdict == verdict.Unknown
}

// Unsettled reports whether one of the runs may have changed the node's host and did not end well, and no later one
// has settled it by ending well. The runs are given newest first.
func Unsettled(runs []Run, node string) bool {
	for _, run := range runs {
		for _, r := range run.effects() {
			if good := r.Class == verdict.Good; r.Node == node && (!good || run.settles()) {
				return !good
			}
		}
	}
	return false
}

// effects are the results of the nodes whose hosts the run has found as wanted or may have changed, also if it was killed.
// A failure without a change is none of them: whoever has cut a host off can let a probe pass.
func (r Run) effects() (results []report.Result) {
	if !report.ChangesHosts(r.Goal) {
		return nil
	}
	recorded := map[string]bool{}
	for _, result := range r.Results {
		recorded[result.Node] = true
		idle := !result.Verdict.Good() && result.Verdict.Row().HostChanged == verdict.No && result.HostChanged != verdict.Maybe
		if result.From != nil && !idle {
			results = append(results, result)
		}
	}
	for node := range r.Begun {
		if !recorded[node] {
			result := r.missing(node)
			result.Time = r.end()
			results = append(results, result)
		}
	}
	return results
}

// settles reports whether the run's effects replace those of earlier runs. New secrets finish no deploy.
func (r Run) settles() bool { return r.Goal != report.GoalSecrets }
