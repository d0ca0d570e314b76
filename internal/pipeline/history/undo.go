package history

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// This file finds out from reports which hosts a deploy has changed.

// IsDeploy reports whether the run is one that a rollback is about. Of the runs of secrets, only failed ones leave something to restore.
func (r Run) IsDeploy() bool {
	if r.Goal == report.GoalSecrets {
		return slices.ContainsFunc(r.EveryResult(), func(n report.Result) bool { return !n.Verdict.Good() && n.HostChanged != verdict.No })
	}
	return r.Verb == "apply" && report.ChangesHosts(r.Goal)
}

// Changed returns what the run did to each host that it has or may have changed, by node.
func (r Run) Changed() map[string]rollback.PastDeploy {
	turns := map[string]report.Announce{}
	for _, record := range r.Records {
		if record.Announce != nil {
			turns[record.Announce.Node] = *record.Announce
		}
	}
	all, end := map[string]rollback.PastDeploy{}, r.end()
	for _, result := range r.EveryResult() {
		result.Time = cmp.Or(result.Time, end)
		if past := pastDeploy(turns[result.Node], result); result.HostChanged != verdict.No && len(past.Parts) > 0 {
			all[result.Node] = past
		}
	}
	return all
}

// pastDeploy combines the first and the last record of a node. A run that was cut off may lack either.
func pastDeploy(turn report.Announce, r report.Result) rollback.PastDeploy {
	past := rollback.PastDeploy{Parts: map[string]verdict.Reported{}}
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
		add(p.Name, p.Wanted, verdict.ProfileSnapshot(p.From), verdict.ProfileSnapshot(*cmp.Or(p.To, &host.Profile{})))
		if p.Verdict == verdict.Unchanged || p.Verdict == verdict.NotStarted {
			delete(past.Parts, p.Name)
		}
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

// ID is the name that the run has on its hosts, which its retries share.
func (r Run) ID() string { return cmp.Or(r.RunID, r.Name) }

// LastAttempt returns the last deploy if a rollback may be meant for it although no system shows it, because it has failed.
// The runs come newest first.
func LastAttempt(runs iter.Seq[Run]) *lastchange.Attempt {
	failed := func(n report.Result) bool { return !n.Verdict.Good() && n.Verdict != verdict.Skipped }
	updated := func(n report.Result) bool { return n.Verdict == verdict.Updated }
	isUndone := false // restoring secrets leaves no trace in a system's history
	for run := range runs {
		switch results := run.EveryResult(); {
		case !run.IsDeploy():
			foundRotation := len(run.Surveyed) > 0 && run.Surveyed[0].Kind == lastchange.FailedRotation
			isUndone = isUndone || foundRotation || slices.ContainsFunc(results, updated)
		case slices.ContainsFunc(results, failed) && len(run.Changed()) == 0:
			return &lastchange.Attempt{ID: run.ID(), Time: run.end()}
		case !isUndone && slices.ContainsFunc(results, failed):
			return &lastchange.Attempt{ID: run.ID(), Time: run.Time.Truncate(time.Second), ChangedHost: true} // as in the ids of deploys
		default:
			return nil
		}
	}
	return nil
}

// AsDeploys describes the given changes of the run as their hosts would, by node.
func (r Run) AsDeploys(changed map[string]rollback.PastDeploy) map[string]lastchange.Deploy {
	all, run := map[string]lastchange.Deploy{}, r.asRecord()
	for node, past := range changed {
		d := lastchange.Deploy{RunRecord: run, Node: node, Pending: true}
		system := past.Parts[nodemap.SystemProfile]
		changedOnlySecrets := system.System != "" && system.From.Profile == system.System && len(past.Parts) == 1
		if changedOnlySecrets && len(past.Secrets) > 0 {
			d.Kind = lastchange.Rotation
			d.Secrets = past.Secrets
			d.Irreversible = true
		} else if changedOnlySecrets {
			d.Kind = lastchange.FailedRotation
		}
		all[node] = d
	}
	return all
}

// asRecord describes the run as its hosts would.
func (r Run) asRecord() host.RunRecord {
	run := host.RunRecord{ID: r.ID(), Time: r.Time, Commit: r.Revision.CleanCommit(), By: *cmp.Or(r.By, &host.Deployer{})}
	for _, n := range r.EveryResult() {
		if n.Verdict == verdict.EvalFailed || r.Goal == report.GoalSecrets {
			n.Toplevel = "none in " + r.Name // so that no other run has the same revision
		}
		run.Select(n.Node, nodemap.SystemProfile, n.Toplevel)
		for _, p := range n.Profiles {
			run.Select(n.Node, p.Name, p.Wanted)
		}
	}
	return run
}

// SameRevision reports whether two runs deployed the same state of the flake.
func (r Run) SameRevision(other Run) bool { return r.asRecord().SameRevision(other.asRecord()) }
