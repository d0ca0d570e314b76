package job

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// This file gives [lastchange.Decide] what hosts and reports show, and applies its decision.

// NeedsSurvey reports whether all hosts must be read before the first turn, for [Rollback.Decide].
func (r *Rollback) NeedsSurvey() bool {
	return r != nil && r.Decision == nil && (len(r.Unnamed) > 0 || r.Evidence.Given != nil)
}

// Decide chooses the hosts that go back, after all probes have ended.
func (r *Rollback) Decide(plans []*Plan, unread []nodemap.Node) {
	e := &r.Evidence
	for _, p := range slices.Concat(r.Bystanders, plans) {
		for _, part := range p.rollbacks() {
			e.Deploys = append(e.Deploys, p.deploysOf(part)...)
		}
	}
	e.Unread = map[string][]string{}
	for _, n := range unread {
		e.Unread[n.Name] = n.SelectedParts()
		if reported, changed := r.LastDeploy[n.Name]; changed && len(plans) > 0 { // if no host answers, a retry must look for itself
			e.Deploys = append(e.Deploys, reported)
		}
	}
	r.Decision = new(lastchange.Decide(*e))
}

// deploysOf returns all that the host remembers of the system or one profile, and then the deploy that is pending.
func (p *Plan) deploysOf(r rollbackChoice) (all []lastchange.Deploy) {
	h, now := p.Host, r.history.Present()
	pending, isRecorded := r.history.Pending(r.joins)
	d := p.deployOf(r, pending)
	switch {
	case h.Hold != nil && r.history.FirstOf(h.Hold.Run) == nil: // a deploy has not got to its activation yet
		d = p.deployOf(r, host.Change{Deploy: h.Hold.Run})
	case r.profile == "" && h.HasOldSecrets() && cmp.Or(now.Unproven, now.Running) == now.Running:
		d.Kind = lastchange.FailedRotation
		replaced := max(int64(h.SecretFacts.OldSince), d.Time.Unix()+1) // after its system, even if the host's clock is slow
		d.RunRecord = host.RunRecord{Time: time.Unix(replaced, 0)}
		if reported := p.Rollback.LastDeploy[d.Node]; reported.Kind == d.Kind {
			d.ID = reported.ID // its run may have brought systems to other hosts
		}
	case isRecorded && pending.KeepsSystem(): // the old secrets have come back automatically, or a specialisation has failed
		d.Kind = lastchange.FailedRotation
	case !isRecorded && d.Time.IsZero():
		d.Kind = lastchange.OtherTool
		d.Time = r.history.Installed(pending.System, r.origins[pending.System].Foreign)
	}
	d.Pending = true
	d.Failed = r.history.HasFailed()

	inPlace, _ := r.history.DeployOf(now.Running, now.Profile)
	for _, c := range r.history.Deploys() {
		past := p.deployOf(r, c)
		past.InPlace = c.Deploy == inPlace.Deploy
		if past.Given || !c.KeepsSystem() {
			all = append(all, past)
		}
	}
	return append(all, d)
}

// deployOf completes a line of the history from the deploy record of its system, which is all that some releases have left.
func (p *Plan) deployOf(r rollbackChoice, c host.Change) lastchange.Deploy {
	d := lastchange.Deploy{Node: p.Node.Name, Part: r.part(), System: c.System, Given: c.Deploy != "" && c.IsOf(p.reported(r.part()).ID)}
	d.RunRecord = *cmp.Or(c.Run, &host.RunRecord{ID: c.Deploy, Time: c.Began()})
	last, _ := r.history.DeployOf(c.System)
	if stamp := r.origins[c.System].Deployed; stamp != nil && last.Deploy == c.Deploy {
		d.By = stamp.Deployer
		d.Commit = cmp.Or(d.Commit, stamp.Revision.CleanCommit())
		d.Time = cmp.Or(d.Time, stamp.Time)
		d.Switched = stamp.Time
	}
	return d
}

// MaySpare reports whether the job is a rollback that may leave the host alone because the operator has not named it.
func (j *Job) MaySpare() bool {
	return j.Rollback != nil && slices.Contains(j.Rollback.Unnamed, j.Node.Name)
}

// IsSpared reports whether the fleet has read the host, and decided that its rollback leaves it alone.
func (j *Job) IsSpared() bool {
	r := j.Rollback
	return j.MaySpare() && r.Decision != nil && r.Evidence.Unread[j.Node.Name] == nil && r.Decision.Actions[j.Node.Name] != lastchange.Undo
}

// action is what the fleet has decided for the system or one profile. A host that has answered late is treated as in a retry.
func (p *Plan) action(r rollbackChoice) lastchange.Action {
	switch decision := p.Rollback.Decision; {
	case decision == nil || !p.MaySpare():
		return lastchange.Undo
	case p.Rollback.Evidence.Unread[p.Node.Name] == nil:
		return decision.Actions[p.Node.Name]
	case len(decision.Runs) > 0:
		return lastchange.Decide(lastchange.Evidence{Deploys: p.deploysOf(r), Retried: decision.Runs}).Actions[p.Node.Name]
	}
	return lastchange.Refuse
}

// DependsOnSurvey reports whether the fleet's decision spares this host or refuses its rollback.
func (p *Plan) DependsOnSurvey() bool {
	return p.action(p.rollback()) != lastchange.Undo || p.unclearRun() != nil
}

// spareIfUntouched replaces the plan of a rollback that has nothing to undo with one that does nothing: no step, no reboot
// and no boot entry.
func (p *Plan) spareIfUntouched() {
	if p.Rollback == nil || (p.End != nil && p.End.Verdict != verdict.Unchanged) {
		return
	}
	if slices.ContainsFunc(p.rollbacks(), func(r rollbackChoice) bool { return r.to.Rule != verdict.Untouched }) {
		return
	}
	spared := Begin(p.Job)
	spared.Known, spared.Destination, spared.Targets = p.Known, p.Destination, p.Targets
	spared.Variant = verdict.Variant{Name: p.Host.Specialisation, System: p.Host.Running}
	spared.NoSteps, spared.AsWanted, spared.End = true, "has nothing to undo", ends(verdict.Unchanged, "")
	spared.Detail = spared.AsWanted
	switch p.action(p.rollback()) {
	case lastchange.Refuse:
		spared.End = refuses("the last deploy changed no host, so it is unclear what to roll back", cause.MissedAll)
		if p.Rollback.Evidence.Attempt == nil {
			spared.End = refuses("no host answered when the rollback looked for the last change; run it again", 0)
		}
	case lastchange.Stay:
		spared.End.Cause.Kind = cause.Spared
		if history := p.rollback().history; history.HasFailed() && history.To(0).Rule != verdict.Restored {
			spared.note("an earlier deploy of this host has failed or is unfinished; name the node to undo that")
		}
	default:
		spared.note("that run has left no system or profile on this host")
	}
	*p = *spared
}

// Describe returns the first lines of a rollback without names, and sets IsGuess. naming makes the command that takes one node back.
func (r *Rollback) Describe(checkout *Source, naming func(node string) string) (lines []string) {
	var going, staying, unknown []string
	for _, node := range r.Unnamed {
		switch _, isUnread := r.Evidence.Unread[node]; {
		case r.Decision.Actions[node] == lastchange.Undo:
			going = append(going, node)
		case isUnread:
			unknown = append(unknown, node)
		default:
			staying = append(staying, node)
		}
	}
	if runs := r.Decision.Runs; len(runs) > 0 {
		lines = append(lines, "undoing "+describeChange(runs[0])+", on "+cmp.Or(report.Some(going), "the hosts that still have it"))
		if len(going) > 0 && len(unknown) > 0 && len(r.Evidence.Retried) == 0 {
			lines = append(lines, "warning: can't read "+report.Some(unknown)+", which may have a newer change")
			r.IsGuess = runs[0].Commit == "" || runs[0].Commit != checkout.Revisions[going[0]].CleanCommit()
		}
	} else if len(staying) > 0 {
		lines = append(lines, "your last deploy changed none of the selected systems")
	}
	if len(staying) > 0 {
		lines = append(lines, "not rolling back "+report.Some(staying)+"; to take one back: "+naming(staying[0]))
	}
	return lines
}

func describeChange(d lastchange.Deploy) string {
	text := "the deploy"
	switch {
	case d.Kind == lastchange.OtherTool:
		return "what another tool has installed"
	case d.Kind == lastchange.FailedRotation:
		text = "the failed change of secrets or specialisation"
	case d.Commit != "":
		text = fmt.Sprintf("commit %.8s, deployed", host.PlainName(d.Commit))
	}
	if d.By.User != "" {
		text += " by " + host.PlainName(cmp.Or(d.By.Author, d.By.User))
	}
	return text + " at " + report.When(d.Time)
}
