package rollback

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// This file has the reasons to leave a host alone. Each function returns nil if the rollback may go on.

// SystemRefusal refuses a system that has nowhere to go. The probe has examined one system in the host's store, and found it
// complete or not.
func (p Plan) SystemRefusal(examined string, isComplete bool) *verdict.Decision {
	t := p.System
	if t == nil {
		return nil
	}
	_, err := storepath.Parse(t.To.System)
	switch {
	case t.isMissing():
		return p.lacksTarget(*t)
	case t.To.System != examined:
		return new(verdict.Locked.Because("the host's generations changed while deploy-ssh was reading them"))
	case !isComplete:
		return verdict.Refuse(cause.NoGeneration, fmt.Sprintf("%s (%s) is incomplete in the host's store, or the store did not answer", t.name(), t.To.System))
	case err != nil:
		return verdict.Refuse(cause.NoGeneration, fmt.Sprintf("%s of the host: %v", t.name(), err))
	}
	return nil
}

// SelectionRefusal refuses a selection or a goal that can't apply to the node's profiles.
func (p Plan) SelectionRefusal(goalActivatesProfiles bool) *verdict.Decision {
	hasOnlyProfiles := p.in.Request != nil && p.System == nil
	switch {
	case len(p.Profiles) > 1 && p.in.Request.TakesOnePart(p.in.Node):
		return verdict.Refuse(cause.WhichProfile, "the node has several profiles; choose the one to roll back, for example --on "+p.in.Node+"."+p.Profiles[0].Profile)
	case hasOnlyProfiles && !goalActivatesProfiles:
		return verdict.Refuse(0, "--goal doesn't apply to the rollback of a profile; leave it out")
	}
	return nil
}

// ProfileRefusal refuses a profile that can't be read, or has no generation to go to.
func (p Plan) ProfileRefusal(name string) *verdict.Decision {
	switch t, hasTarget := p.Profile(name); {
	case !hasTarget:
		return nil
	case t.Unread != "":
		return verdict.Refuse(cause.UnfitProfile, message.EndingIn("the profile "+name+" can't be read: "+t.Unread, t.Unread))
	case t.To.Generation == 0:
		return p.lacksTarget(t)
	}
	return nil
}

// RunRefusal refuses --run if it can't reach what the node had before that run.
func (p Plan) RunRefusal() *verdict.Decision {
	if t := p.Main(); t.obstacle != 0 {
		return p.lacksTarget(t)
	}
	return nil
}

// lacksTarget says why there is nowhere to go.
func (p Plan) lacksTarget(t Target) *verdict.Decision {
	switch named := p.in.Request.Generation(p.in.Node); {
	case t.then.Obstacle != 0:
		return p.commitRefusal(t)
	case t.obstacle != 0:
		return verdict.Refuse(cause.NotUndone, t.describeObstacle())
	case named > 0:
		return verdict.Refuse(cause.NoGeneration, fmt.Sprintf("%s has no generation %d (deploy-ssh generations lists them)", t.owner(), named))
	case t.History.Ambiguous:
		return verdict.Refuse(cause.NoGeneration, fmt.Sprintf("the host runs an older generation than its default, %d, and deploy-ssh can't tell which of the two you want to keep", t.Generation))
	case t.History.OtherProfile != "":
		return verdict.Refuse(cause.NoGeneration, fmt.Sprintf("the host's earlier systems are in the profile %q, and its own generations may be much older; "+
			"roll back with the tool that manages that profile, or choose a generation with --to", t.History.OtherProfile))
	}
	reason := []string{t.owner() + " has no earlier generation to roll back to"}
	for _, g := range t.candidates() {
		reason = append(reason, fmt.Sprintf("generation %d %s", g.Number, t.History.Fates[g.System].Predicate()))
	}
	return verdict.Refuse(cause.NoGeneration, strings.Join(reason, "; "))
}

func (t Target) describeObstacle() string {
	earlier := "what " + t.owner() + " had before that run (" + report.SystemName(t.beforeRun.System) + ") "
	switch t.obstacle {
	case verdict.DeployedSince:
		return t.owner() + " has been deployed or rolled back since that run, and now has " + report.SystemName(t.History.Present().Running)
	case verdict.EarlierGone:
		return earlier + "is not among its generations"
	case verdict.EarlierBad:
		return earlier + t.History.Fates[t.beforeRun.System].Predicate()
	case verdict.NothingEarlier:
		return t.owner() + " had no generation before that run"
	}
	return "that run was cut off, and nothing shows what " + t.owner() + " had before it"
}

// Candidates are the generations to offer after a refusal, unless the operator has named one.
func (p Plan) Candidates() (numbers []int) {
	t := p.Main()
	switch {
	case p.in.Request.Generation(p.in.Node) > 0, p.in.Request.ToCommit():
		return nil
	case t.obstacle != 0:
		return t.insteadOfRun()
	case !t.isMissing():
		return nil
	}
	for _, g := range t.candidates() {
		numbers = append(numbers, g.Number)
	}
	return numbers
}

// mostCandidates keeps a refusal or a note short.
const mostCandidates = 3

// candidates are the newest generations that a plain rollback skips. If the history is ambiguous, they are the two that may be meant.
func (t Target) candidates() (all []host.Generation) {
	for _, g := range slices.Backward(t.Generations) {
		isOffered := t.isSkipped(g) && g.Number != t.Generation
		if t.History.Ambiguous {
			isLastGood := len(t.History.Good) > 0 && g.Number == t.History.Good[0].Generation
			isOffered = g.Number == t.Generation || isLastGood
		}
		if isOffered && len(all) < mostCandidates {
			all = append(all, g)
		}
	}
	return all
}

func (t Target) isSkipped(g host.Generation) bool { return t.History.Fates[g.System] != "" }

// insteadOfRun is the target of a plain rollback, unless that is older than what the host had before the run.
func (t Target) insteadOfRun() []int {
	next := t.History.Rollback
	isInRange := t.beforeRun.Generation > 0 && next.Generation >= t.beforeRun.Generation
	if !isInRange || t.History.Fates[next.System] != "" {
		return nil
	}
	return []int{next.Generation}
}

// UnclearRun refuses --run if the operator may mean another run.
func (p Plan) UnclearRun() *verdict.Decision {
	r := p.in.Request
	if !r.UndoesRun() || r.Decision == nil || r.Decision.Refusal == 0 {
		return nil
	}
	var reason string
	switch name := r.Evidence.Given.ID; {
	case r.Decision.Refusal == cause.NewerRun:
		reason = "this machine's last run, " + name + ", is not the last deploy"
	case name == "":
		reason = "this machine has no report of a deploy of this map that changed a host"
	default:
		reason = "neither this machine's reports nor the hosts that answered have the run " + name
	}
	switch newest := r.Decision.Newest; {
	case newest.ID == "":
		return verdict.Refuse(r.Decision.Refusal, reason)
	case newest.Selected == "": // it has another name on each host
		return verdict.Refuse(r.Decision.Refusal, reason, fmt.Sprintf("; an earlier release deployed last, on %s; to undo that, leave out --run", report.When(newest.Time)))
	default:
		end := verdict.Refuse(r.Decision.Refusal, reason, fmt.Sprintf("; the newest run is %s of %s, as %s shows", newest.ID, report.When(newest.Time), newest.Node))
		end.Cause.Subject = newest.ID
		return end
	}
}

// EndUntouched is how a node ends if the rollback [Plan.TouchesNothing] there.
func (p Plan) EndUntouched() (end *verdict.Decision, notes []string) {
	t := p.Main()
	end = new(verdict.Unchanged.Because(""))
	if p.in.Request.ToCommit() {
		return end, p.commitNotes(Effect{})
	}
	switch p.in.action(t) {
	case lastchange.Refuse:
		if p.in.Request.Evidence.Attempt == nil {
			return verdict.Refuse(0, "no host answered when the rollback looked for the last change; run it again"), nil
		}
		return verdict.Refuse(cause.MissedAll, "the last deploy changed no host, so it is unclear what to roll back"), nil
	case lastchange.RefuseRotation:
		end = verdict.Refuse(cause.Rotated, "the last change replaced secrets, and the host has not kept their old values")
		end.Cause.Subject = undoing(p.in.Request.Decision.Earlier)
		return end, nil
	case lastchange.Stay:
		end.Cause.Kind = cause.Spared
		notes = p.unreadProfileNotes()
		if t.History.HasFailed() && t.History.To(0).Rule != verdict.Restored {
			notes = append(notes, "an earlier deploy of this host has failed or is unfinished; name the node to undo that")
		}
		return end, notes
	}
	return end, []string{"that run has left no system or profile on this host"}
}

// undoing returns what to give to rollback so that it undoes these deploys: --run with their run, or else their nodes and profiles.
func undoing(deploys []lastchange.Deploy) string {
	var selectors []string
	isOneRun := len(deploys) > 0
	for _, d := range deploys {
		hasName := d.Selected != "" && host.IsRunName(d.ID) // a host must not write our advice
		isOneRun = isOneRun && hasName && d.ID == deploys[0].ID
		selectors = append(selectors, nodemap.SelectorOf(d.Node, d.Part).Text)
	}
	if isOneRun {
		return "--run=" + deploys[0].ID
	}
	return strings.Join(selectors, ",")
}
