package rollback

import (
	"cmp"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// This file gives [lastchange.Decide] what hosts and reports show, and applies its decision to each node.

// NeedsSurvey reports whether all hosts must be read before the first turn.
func (r *Request) NeedsSurvey() bool {
	if r.ToCommit() {
		return r.Commit.found == nil
	}
	if r == nil || r.Decision != nil {
		return false
	}
	return len(r.Unnamed) > 0 || r.Evidence.Given != nil
}

// Survey chooses what rolls back on which hosts, from the plans of those that have answered. The caller stores that as
// the request's Decision, and then makes its plans again.
func (r *Request) Survey(plans []Plan, unread []nodemap.Node) *lastchange.Decision {
	e := r.Evidence
	e.Deploys = slices.Clone(e.Deploys)
	for _, p := range slices.Concat(r.Bystanders, plans) {
		e.Deploys = append(e.Deploys, p.deploys()...)
		e.OwnCommit = cmp.Or(e.OwnCommit, p.in.OwnCommit)
		if p.in.At.After(e.Now) {
			e.Now = p.in.At
		}
	}
	e.Unread = map[string][]string{}
	for _, n := range unread {
		e.Unread[n.Name] = n.SelectedParts()
		reported, wasChanged := r.LastDeploy[n.Name]
		if wasChanged && len(plans) > 0 { // if no host answers, a retry must look for itself
			e.Deploys = append(e.Deploys, reported)
		}
	}
	return new(lastchange.Decide(e))
}

// deploys returns all that the host remembers of its system, its profiles and its secrets.
func (p Plan) deploys() (all []lastchange.Deploy) {
	for _, t := range p.all {
		all = append(all, p.in.deploysOf(t)...)
	}
	for _, c := range p.in.Secrets.Rotations {
		all = append(all, lastchange.Deploy{
			RunRecord: *c.Run, Kind: lastchange.Rotation, Node: p.in.Node, Secrets: c.Secrets, Pending: true, Irreversible: true,
		})
	}
	return all
}

// deploysOf returns the past deploys of the system or of one profile, and then the one that a rollback would undo.
func (in Input) deploysOf(t Target) (all []lastchange.Deploy) {
	now := t.History.Present()
	inPlace, _ := t.History.DeployOf(now.Running, now.Profile)
	for _, c := range t.History.Deploys() {
		d := in.deployOf(t, c)
		d.InPlace = c.Deploy == inPlace.Deploy
		if d.Given || !c.KeepsSystem() {
			all = append(all, d)
		}
	}
	pending := in.pendingDeploy(t)
	pending.Pending = true
	pending.Failed = t.History.HasFailed()
	return append(all, pending)
}

// pendingDeploy is what a rollback would undo. It may have left no line in the history.
func (in Input) pendingDeploy(t Target) lastchange.Deploy {
	c, isRecorded := t.History.Pending(t.joins)
	d := in.deployOf(t, c)

	now := t.History.Present()
	standsForNode := t.isSystem() || in.System == nil
	isBeforeActivation := in.Lock != nil && t.History.FirstOf(in.Lock.Run) == nil
	hasKeptSystem := now.Unproven == "" || now.Unproven == now.Running
	switch {
	case standsForNode && isBeforeActivation:
		return in.deployOf(t, host.Change{Deploy: in.Lock.Run})
	case t.isSystem() && in.Secrets.HasOld && hasKeptSystem:
		d.Kind = lastchange.FailedRotation
		d.RunRecord = in.failedRotation(d.Time)
	case t.isSystem() && isRecorded && c.KeepsSystem(): // the old secrets have come back automatically, or a specialisation has failed
		d.Kind = lastchange.FailedRotation
	case !isRecorded && d.Time.IsZero():
		d.Kind = lastchange.OtherTool
		d.Time = t.History.Installed(c.System, t.Records[c.System].Foreign)
	}
	return d
}

// failedRotation dates it after the deploy of its system and after each good rotation, even if the host's clock is slow.
func (in Input) failedRotation(deployed time.Time) host.RunRecord {
	began := max(in.Secrets.OldSince.Unix(), deployed.Unix()+1)
	for _, good := range in.Secrets.Rotations {
		began = max(began, good.Run.Time.Unix()+1)
	}
	run := host.RunRecord{Time: time.Unix(began, 0)}
	if reported := in.Request.LastDeploy[in.Node]; reported.Kind == lastchange.FailedRotation {
		run.ID = reported.ID // its run may have brought systems to other hosts
	}
	return run
}

// deployOf completes a line of the history from the deploy record of its system, which is all that some releases have left.
func (in Input) deployOf(t Target, c host.Change) lastchange.Deploy {
	d := lastchange.Deploy{Node: in.Node, Part: t.part(), System: c.System}
	d.Given = c.Deploy != "" && c.IsOf(in.Request.reported(in.Node, t.part()).ID)
	d.RunRecord = *cmp.Or(c.Run, &host.RunRecord{ID: c.Deploy, Time: c.Began()})
	d.Irreversible = !t.isSystem() && !t.joins && t.History.To(0).System == ""
	last, _ := t.History.DeployOf(c.System)
	if record := t.Records[c.System].Deployed; record != nil && last.Deploy == c.Deploy {
		d.By = record.Deployer
		d.Commit = cmp.Or(d.Commit, record.Revision.CleanCommit())
		d.Time = cmp.Or(d.Time, record.Time)
		d.Switched = record.Time
	}
	return d
}

// action is what the survey has decided for the system or for one profile.
func (in Input) action(t Target) lastchange.Action {
	if !in.Request.MaySpare(in.Node) || in.Request.Decision == nil {
		return lastchange.Undo
	}
	decision := in.Request.Decision
	hasAnsweredLate := decision.Unread[in.Node] != nil
	switch {
	case !hasAnsweredLate:
	case len(decision.Runs) > 0: // as in a retry, it rolls back if it has the change that the others had
		decision = new(lastchange.Decide(lastchange.Evidence{Deploys: in.deploysOf(t), Retried: decision.Runs}))
	case len(decision.Kept) > 0:
		return lastchange.RefuseRotation
	default:
		return lastchange.Refuse
	}
	action := decision.Actions[in.Node]
	if action == lastchange.Undo && !slices.Contains(decision.Parts[in.Node], t.part()) {
		return lastchange.Stay
	}
	return action
}

// afterSurvey decides again, for a plan that may be older than the survey's decision.
func (p Plan) afterSurvey() Plan { return Decide(p.in) }

// DependsOnSurvey reports whether the survey spares this host or refuses its rollback.
func (p Plan) DependsOnSurvey() bool {
	return p.in.action(p.afterSurvey().Main()) != lastchange.Undo || p.UnclearRun() != nil
}

// LacksRun reports whether --run was refused for a reason that lies with none of the hosts in its report.
func (r *Request) LacksRun() bool {
	isRefused := r != nil && r.Decision != nil && r.Decision.Refusal != 0
	return isRefused && r.Undo[r.Decision.Newest.Node].Parts == nil
}

// IsGuess reports whether a host that could not be read may have a newer change than the one that the survey has found.
func (r *Request) IsGuess() bool { return r != nil && r.Decision != nil && r.Decision.IsGuess }

// MayGuess reports whether the rollback has to find the last change, so that [Request.IsGuess] may turn out to be true.
func (r *Request) MayGuess() bool { return r != nil && len(r.Unnamed) > 0 }
