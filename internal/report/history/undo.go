package history

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file finds out from reports which hosts a deploy has changed, and which it has missed.

// IsDeploy reports whether the run is one that a rollback is about. Of the runs of secrets, only failed ones leave something to restore.
func (r Run) IsDeploy() bool {
	if r.Goal == report.GoalSecrets {
		return slices.ContainsFunc(r.EveryResult(), func(n report.Result) bool { return !n.Verdict.Good() && n.HostChanged != verdict.No })
	}
	return r.Verb == "apply" && report.ChangesHosts(r.Goal)
}

// Changed returns what the run did to each host that it has or may have changed, by node.
func (r Run) Changed() map[string]job.PastDeploy {
	all := map[string]job.PastDeploy{}
	for node, n := range r.outcomes() {
		if n.HostChanged == verdict.No {
			continue
		}
		for _, p := range n.Profiles {
			if p.Verdict == verdict.Unchanged || p.Verdict == verdict.NotStarted {
				delete(n.past.Parts, p.Name)
			}
		}
		if len(n.past.Parts) > 0 {
			all[node] = n.past
		}
	}
	return all
}

// outcome is how a node of a run has ended.
type outcome struct {
	report.Result
	past job.PastDeploy
}

func (r Run) outcomes() map[string]outcome {
	turns := map[string]report.Announce{}
	for _, record := range r.Records {
		if record.Announce != nil {
			turns[record.Announce.Node] = *record.Announce
		}
	}
	all, end := map[string]outcome{}, r.end()
	for _, result := range r.EveryResult() {
		if result.Time.IsZero() {
			result.Time = end
		}
		all[result.Node] = outcome{result, pastDeploy(turns[result.Node], result)}
	}
	return all
}

// pastDeploy combines the first and the last record of a node. A run that was cut off may lack either.
func pastDeploy(turn report.Announce, r report.Result) job.PastDeploy {
	past := job.PastDeploy{Parts: map[string]verdict.Reported{}}
	add := func(part, wanted string, from, to host.Snapshot) {
		past.Parts[part] = verdict.Reported{ID: turn.ID, Time: r.Time, System: wanted, From: from, To: to}
	}
	if wanted := cmp.Or(r.Toplevel, turn.Toplevel); wanted != "" {
		add(nodemap.SystemProfile, wanted, systemState(r.From), systemState(r.To))
	}
	for _, name := range turn.Profiles {
		add(name, "", host.Snapshot{}, host.Snapshot{})
	}
	for _, p := range r.Profiles {
		add(p.Name, p.Wanted, profileState(&p.From), profileState(p.To))
	}
	if r.From != nil {
		past.Specialisation = &r.From.Specialisation
	}
	if r.Changes != nil {
		past.Secrets = slices.Concat(r.Changes.Secrets, r.Changes.RemovedSecrets)
	}
	return past
}

func systemState(s *host.Systems) host.Snapshot {
	if s == nil {
		return host.Snapshot{}
	}
	return host.Snapshot{Running: cmp.Or(s.Base, s.Running), Profile: s.Profile, Generation: s.Generation}
}

func profileState(p *host.Profile) host.Snapshot {
	if p == nil {
		return host.Snapshot{}
	}
	return verdict.ProfileSnapshot(*p)
}

// attemptedDeploy reports whether the run is a deploy that didn't find every host up to date.
func (r Run) attemptedDeploy() bool {
	return r.IsDeploy() && slices.ContainsFunc(r.EveryResult(), func(n report.Result) bool { return n.Verdict != verdict.Unchanged && n.Verdict != verdict.Skipped })
}

// ID is the name that the run has on its hosts, which its retries share.
func (r Run) ID() string { return cmp.Or(r.RunID, r.Name) }

// LastAttempted returns the last deploy with its retries; nil if there is none. The runs come newest first.
func LastAttempted(runs iter.Seq[Run], nodes []nodemap.Node) *job.ReportedRun {
	var attempts []Run
	for run := range runs {
		if !run.attemptedDeploy() {
			continue
		}
		attempts = append(attempts, run)
		if !run.Retry {
			break
		}
	}
	if len(attempts) == 0 {
		return nil
	}
	last := &job.ReportedRun{Changed: map[string]job.PastDeploy{}}
	for _, run := range slices.Backward(attempts) {
		last.Attempts = slices.Insert(last.Attempts, 0, run.asRecord(nodes))
		maps.Copy(last.Changed, run.Changed())
	}
	last.Continues = len(last.Changed) == 0 && attempts[0].continuesRollout(runs)
	return last
}

// continuesRollout reports whether the last deploy that changed a host had this run's revision, and left one of its nodes to do.
func (r Run) continuesRollout(runs iter.Seq[Run]) bool {
	for earlier := range runs {
		if !earlier.IsDeploy() || len(earlier.Changed()) == 0 {
			continue
		}
		outcomes := earlier.outcomes()
		isLeft := func(node string) bool {
			if n, selected := outcomes[node]; selected {
				return !n.Verdict.Good() && n.Verdict != verdict.Skipped
			}
			return !earlier.Retry // a retry selects all that is left
		}
		return r.SameRevision(earlier) && slices.ContainsFunc(r.Nodes, isLeft)
	}
	return false
}

// asRecord describes the run as its hosts would. The result of a node that never reached its host doesn't list its profiles,
// so those are taken from the given nodes.
func (r Run) asRecord(nodes []nodemap.Node) host.RunRecord {
	run := host.RunRecord{ID: r.ID(), Time: r.end(), Commit: r.Revision.CleanCommit()}
	outcomes := r.outcomes()
	for _, name := range r.Nodes {
		n := outcomes[name]
		parts := slices.Sorted(maps.Keys(n.past.Parts))
		if len(n.Only) > 0 {
			parts = n.Only
		} else if i := slices.IndexFunc(nodes, func(node nodemap.Node) bool { return node.Name == name }); i >= 0 {
			parts = nodes[i].Parts()
		}
		for _, part := range parts {
			wanted := n.past.Parts[part].System
			if n.Verdict == verdict.EvalFailed || r.Goal == report.GoalSecrets {
				wanted = "none in " + r.Name // so that no other run has the same revision
			}
			run.Select(name, part, wanted)
		}
	}
	return run
}

// SameRevision reports whether two runs deployed the same state of the flake.
func (r Run) SameRevision(other Run) bool { return r.asRecord(nil).SameRevision(other.asRecord(nil)) }
