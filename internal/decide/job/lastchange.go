package job

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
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

// Decide chooses what goes back on which hosts, after all probes have ended.
func (r *Rollback) Decide(plans []*Plan, unread []nodemap.Node) *lastchange.Decision {
	e := r.Evidence
	e.Deploys = slices.Clone(e.Deploys)
	for _, p := range slices.Concat(r.Bystanders, plans) {
		e.Deploys = append(e.Deploys, p.deploys()...)
		if p.At.After(e.Now) {
			e.Now = p.At
		}
		if p.Source != nil {
			e.OwnCommit = cmp.Or(e.OwnCommit, p.Source.Revisions[p.Node.Name].CleanCommit())
		}
	}
	e.Unread = map[string][]string{}
	for _, n := range unread {
		e.Unread[n.Name] = n.SelectedParts()
		if reported, changed := r.LastDeploy[n.Name]; changed && len(plans) > 0 { // if no host answers, a retry must look for itself
			e.Deploys = append(e.Deploys, reported)
		}
	}
	return new(lastchange.Decide(e))
}

// deploys returns all that the host remembers of its system, its profiles and its secrets.
func (p *Plan) deploys() (all []lastchange.Deploy) {
	for _, part := range p.rollbacks() {
		all = append(all, p.deploysOf(part)...)
	}
	for _, c := range p.Host.SecretFacts.Rotations {
		all = append(all, lastchange.Deploy{
			RunRecord: *c.Run, Kind: lastchange.Rotation, Node: p.Node.Name, Secrets: c.Secrets, Pending: true, Irreversible: true,
		})
	}
	return all
}

// deploysOf returns all that the host remembers of the system or one profile, and then the deploy that is pending.
func (p *Plan) deploysOf(r rollbackChoice) (all []lastchange.Deploy) {
	h, now := p.Host, r.history.Present()
	pending, isRecorded := r.history.Pending(r.joins)
	d := p.deployOf(r, pending)
	isMain := r.profile == "" || p.Node.NoSystem
	switch {
	case isMain && h.Hold != nil && r.history.FirstOf(h.Hold.Run) == nil: // a deploy has not got to its activation yet
		d = p.deployOf(r, host.Change{Deploy: h.Hold.Run})
	case r.profile == "" && h.HasOldSecrets() && cmp.Or(now.Unproven, now.Running) == now.Running:
		d.Kind = lastchange.FailedRotation
		replaced := max(int64(h.SecretFacts.OldSince), d.Time.Unix()+1) // after its system, even if the host's clock is slow
		for _, good := range h.SecretFacts.Rotations {
			replaced = max(replaced, good.Run.Time.Unix()+1)
		}
		d.RunRecord = host.RunRecord{Time: time.Unix(replaced, 0)}
		if reported := p.Rollback.LastDeploy[d.Node]; reported.Kind == d.Kind {
			d.ID = reported.ID // its run may have brought systems to other hosts
		}
	case r.profile == "" && isRecorded && pending.KeepsSystem(): // the old secrets have come back automatically, or a specialisation has failed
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
	d.Irreversible = r.profile != "" && !r.joins && r.history.To(0).System == ""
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

// ChoosesParts reports whether such a rollback also chooses among the node's system and profiles.
func (j *Job) ChoosesParts() bool { return j.MaySpare() && len(j.Node.Parts()) > 1 }

// IsSpared reports whether the fleet has read the host, and decided that its rollback leaves it alone.
func (j *Job) IsSpared() bool {
	r := j.Rollback
	return j.MaySpare() && r.Decision != nil && r.Decision.Unread[j.Node.Name] == nil && r.Decision.Actions[j.Node.Name] != lastchange.Undo
}

// action is what the fleet has decided for the system or one profile. A host that has answered late is treated as in a retry.
func (p *Plan) action(r rollbackChoice) lastchange.Action {
	decision, node := p.Rollback.Decision, p.Node.Name
	switch {
	case decision == nil || !p.MaySpare():
		return lastchange.Undo
	case decision.Unread[node] == nil:
	case len(decision.Runs) > 0:
		decision = new(lastchange.Decide(lastchange.Evidence{Deploys: p.deploysOf(r), Retried: decision.Runs}))
	case len(decision.Kept) > 0:
		return lastchange.RefuseRotation
	default:
		return lastchange.Refuse
	}
	if decision.Actions[node] == lastchange.Undo && !slices.Contains(decision.Parts[node], r.part()) {
		return lastchange.Stay
	}
	return decision.Actions[node]
}

// DependsOnSurvey reports whether the fleet's decision spares this host or refuses its rollback.
func (p *Plan) DependsOnSurvey() bool {
	return p.action(p.rollback()) != lastchange.Undo || p.unclearRun() != nil
}

// OnlyProfiles returns the job without the NixOS system, if the host shows that only profiles go back. That keeps the system
// exactly as it is, even if it has failed or waits for a reboot.
func (p *Plan) OnlyProfiles(j Job, h host.Host) (Job, bool) {
	next := *p
	next.Host = h
	if !p.MaySpare() || j.Node.NoSystem || next.systemRollback(h).to.Rule != verdict.Untouched {
		return j, false
	}
	node := j.Node
	node.NoSystem = true
	node.Profiles = slices.DeleteFunc(slices.Clone(node.Profiles), func(profile nodemap.Profile) bool {
		return next.profileRollback(h.ProfileNamed(profile.Name)).staysOut()
	})
	narrow := New(j.Options, node, j.Here)
	narrow.Lockstep = j.Lockstep
	return narrow, len(node.Profiles) > 0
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
	case lastchange.RefuseRotation:
		spared.End = refuses("the last change replaced secrets, and the host has not kept their old values", cause.Rotated)
		spared.End.Cause.Subject = undoing(p.Rollback.Decision.Earlier)
	case lastchange.Stay:
		spared.End.Cause.Kind = cause.Spared
		spared.note(p.unreadProfileNotes()...)
		if history := p.rollback().history; history.HasFailed() && history.To(0).Rule != verdict.Restored {
			spared.note("an earlier deploy of this host has failed or is unfinished; name the node to undo that")
		}
	default:
		spared.note("that run has left no system or profile on this host")
	}
	*p = *spared
}

// undoing returns what to give to rollback so that it undoes these deploys: --run with their run, or else their nodes and profiles.
func undoing(deploys []lastchange.Deploy) string {
	var selectors []string
	isOneRun := len(deploys) > 0
	for _, d := range deploys {
		isOneRun = isOneRun && d.ID == deploys[0].ID && d.Selected != "" && host.IsRunName(d.ID) // a host must not write our advice
		selectors = append(selectors, nodemap.SelectorOf(d.Node, d.Part).Text)
	}
	if isOneRun {
		return "--run=" + deploys[0].ID
	}
	return strings.Join(selectors, ",")
}

// Describe returns the first lines of a rollback without names. naming makes the command that takes one node back.
func (r *Rollback) Describe(naming func(node string) string) (lines []string) {
	decision := r.Decision
	var going, staying []string
	for _, node := range r.Unnamed {
		switch action := decision.Actions[node]; {
		case action == lastchange.Undo:
			going = append(going, node)
		case action != lastchange.RefuseRotation && decision.Unread[node] == nil:
			staying = append(staying, node)
		}
	}
	if len(decision.Future) > 0 {
		lines = append(lines, "warning: a change on "+report.Some(decision.Future)+" is dated in the future, so the order of changes may be wrong; check the clocks")
	}
	switch kept := decision.Kept; {
	case len(decision.Runs) > 0:
		lines = append(lines, "undoing "+describeChange(decision.Runs[0])+", on "+cmp.Or(report.Some(going), "the hosts that still have it"))
		if len(kept) > 0 {
			lines = append(lines, "warning: these have no earlier version on their hosts, so they stay: "+describeKept(kept))
		}
	case len(kept) > 0:
		return append(lines, "the last change can't be undone: "+describeChange(kept[len(kept)-1])+", which changed "+describeKept(kept))
	case len(staying) > 0:
		lines = append(lines, "your last deploy changed none of the selected systems")
	}
	if unknown := decision.Unknown(); len(going) > 0 && len(unknown) > 0 && len(r.Evidence.Retried) == 0 {
		lines = append(lines, "warning: can't read "+report.Some(unknown)+", which may have a newer change")
	}
	if len(staying) > 0 {
		lines = append(lines, "not rolling back "+report.Some(staying)+"; to take one back: "+naming(staying[0]))
	}
	return lines
}

// describeKept lists secrets and profiles with their nodes.
func describeKept(kept []lastchange.Deploy) string {
	var all []string
	for _, d := range kept {
		if d.Kind != lastchange.Rotation {
			all = append(all, "the profile "+d.Part+" on "+d.Node)
		}
		for _, name := range d.Secrets {
			all = append(all, "the secret "+host.PlainName(name)+" on "+d.Node)
		}
	}
	return report.Some(slices.Compact(slices.Sorted(slices.Values(all))))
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
		text += " by " + host.PlainName(d.By.Person())
	}
	return text + " at " + report.When(d.Time)
}
