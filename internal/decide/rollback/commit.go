package rollback

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/tocommit"
)

// This file has rollback --to COMMIT. Package tocommit finds what each host had then.

// Commit is the one that --to names.
type Commit struct {
	// Hash is the whole hash if InCheckout is set, and otherwise as much of it as the operator has given.
	Hash       string
	InCheckout bool
	// Subject, Ancestors and Descendants are from the checkout. The nearest ancestor comes first.
	Subject                string
	Ancestors, Descendants []string

	// found is what the hosts know about it; nil until [Request.FindCommit] has seen them all.
	found *tocommit.Commit
	// earlier is the nearest ancestor that they know, if they don't know the commit itself.
	earlier string
}

// ToCommit reports whether --to names a commit.
func (r *Request) ToCommit() bool { return r != nil && r.Commit != nil }

// FindCommit looks for the commit in the records of the hosts that have answered. If they have none, it adds those of others, if that is not nil.
// It returns the line that announces the rollback.
func (r *Request) FindCommit(plans []Plan, others func() []tocommit.Records) string {
	var fleet []tocommit.Records
	for _, p := range plans {
		fleet = append(fleet, lists.Map(p.all, func(t Target) tocommit.Records { return t.Commits })...)
	}
	c := r.Commit
	found := c.survey(fleet)
	isUndated := len(found.Runs) == 0 && len(found.Rivals) == 0
	if isUndated && len(plans) > 0 && others != nil {
		fleet = append(fleet, others()...)
		found = c.survey(fleet)
	}
	c.found = &found
	if found.Hash == "" {
		recorded := lists.Set(tocommit.Recorded(fleet))
		if i := slices.IndexFunc(c.Ancestors, func(hash string) bool { return recorded[hash] }); i >= 0 {
			c.earlier = c.Ancestors[i]
		}
	}
	return c.announce()
}

// survey adds the order that git shows to what the hosts know.
func (c *Commit) survey(fleet []tocommit.Records) tocommit.Commit {
	found := tocommit.Survey(c.Hash, fleet)
	if found.Hash == "" {
		return found
	}
	for _, hash := range c.Ancestors {
		found.Others[hash] = tocommit.Earlier
	}
	for _, hash := range c.Descendants {
		found.Others[hash] = tocommit.Later
	}
	return found
}

func (c *Commit) name() string { return fmt.Sprintf("commit %.8s", c.Hash) }

func (c *Commit) announce() string {
	if c.found.Hash == "" {
		return "the hosts' records don't identify " + c.name()
	}
	line := "rolling back to " + c.name()
	if c.Subject != "" {
		line += " (" + c.Subject + ")"
	}
	if runs := c.found.Runs; len(runs) > 0 {
		first := runs[len(runs)-1]
		line += ", deployed" + by(first.By) + " at " + report.When(first.Time)
	}
	return line
}

// EarlierCommit is the nearest ancestor of the commit that the hosts know, if they don't know the commit itself.
func (r *Request) EarlierCommit() string {
	if !r.ToCommit() {
		return ""
	}
	return r.Commit.earlier
}

// atCommit finds the target of --to COMMIT. Before the survey, and for a host that has missed it, the host's own records may tell.
func (in Input) atCommit(past Past) (verdict.Destination, tocommit.Target) {
	c := in.Request.Commit
	known := c.found
	if known == nil || (known.Hash == "" && known.Rivals == nil) {
		known = new(c.survey([]tocommit.Records{past.Commits}))
	}
	then := past.Commits.At(*known)
	isNewProfile := then.Obstacle == tocommit.NothingYet && !past.isSystem()
	switch {
	case past.Unread != "":
		return past.History.Stay(), tocommit.Target{}
	case isNewProfile:
		return past.History.Stay(), then
	case then.Obstacle != 0:
		return verdict.Destination{}, then
	}
	return verdict.Destination{System: then.System, Generation: then.Generation, Rule: verdict.Named}, then
}

// LeavesWorking reports whether the rollback may take good deploys from this host. One to a commit undoes all later commits on all
// hosts, although usually only one of them is bad, and only for some hosts.
func (p Plan) LeavesWorking(hostIsWell bool) bool {
	hasFailed := slices.ContainsFunc(p.all, func(t Target) bool { return t.History.HasFailed() })
	return p.in.Request.ToCommit() && hostIsWell && !hasFailed
}

// commitRefusal says why the system or a profile can't return to the commit.
func (p Plan) commitRefusal(t Target) *verdict.Decision {
	c := p.in.Request.Commit
	had := "what " + t.owner() + " had at " + c.name()
	unclear := "the records don't show " + had + ": "
	var reason string
	switch t.then.Obstacle {
	case tocommit.NotRecorded:
		reason = "no host that answered has a record of " + c.name() + "; it has changed none of them, or was never deployed from a clean checkout"
	case tocommit.Ambiguous:
		return verdict.Refuse(0, "the hosts know several commits that begin with "+c.Hash+"; give more digits")
	case tocommit.Gone:
		reason = had + " (" + report.SystemName(t.then.System) + ") is not among its generations"
	case tocommit.Bad:
		reason = had + " (" + report.SystemName(t.then.System) + ") " + t.History.Fates[t.then.System].Predicate()
	case tocommit.OtherTool:
		reason = unclear + "another tool has switched it, and that may have been before or after"
	case tocommit.Unsettled:
		reason = unclear + "it didn't run its default generation, as after a failed deploy"
	case tocommit.Overlap:
		reason = unclear + "another run changed it at about the same time, or a clock was wrong"
	case tocommit.Repeated:
		reason = unclear + "that commit was deployed several times, and it had different generations then"
	case tocommit.OutOfTurn:
		reason = unclear + "that commit didn't reach it, and was deployed elsewhere out of order"
	default:
		reason = unclear + "they don't go back that far"
	}
	if !t.isSystem() && p.System != nil && !p.System.isMissing() {
		reason += "; to roll back only the system, select " + p.in.Node + ".system"
	}
	return verdict.Refuse(cause.NoGeneration, reason)
}

// commitNotes say which deploys the rollback undoes, and what it leaves as it is.
func (p Plan) commitNotes(e Effect) (notes []string) {
	c := p.in.Request.Commit
	for _, t := range p.all {
		switch {
		case t.then.Obstacle == tocommit.NothingYet:
			notes = append(notes, t.owner()+" had no generation at "+c.name()+", so it stays")
		case t.then.IsInPlace && t.isSystem() && e.KeepsSystem:
			notes = append(notes, "the host already has the system that it had at "+c.name())
		case len(t.then.Undoes) > 0 && t.isSystem():
			notes = append(notes, "undoing "+describeUndone(t.then.Undoes))
		case len(t.then.Undoes) > 0:
			notes = append(notes, "in "+t.owner()+", undoing "+describeUndone(t.then.Undoes))
		}
		if !t.then.IsInPlace {
			notes = append(notes, t.notes(e.MakesBootEntry)...)
		}
	}
	if len(e.IrreversibleSecrets) > 0 {
		notes = append(notes, "these secrets have changed since that commit, and keep their new values: "+report.Some(e.IrreversibleSecrets))
	}
	return notes
}

// rotatedSinceCommit names the secrets whose old values the host has dropped since the commit was last deployed.
func (p Plan) rotatedSinceCommit() (names []string) {
	found := p.in.Request.Commit.found
	if found == nil || len(found.Runs) == 0 {
		return nil
	}
	for _, c := range p.in.Secrets.Rotations {
		if c.Run.Time.After(found.Runs[0].Time) {
			names = append(names, lists.Map(c.Secrets, host.PlainName)...)
		}
	}
	return lists.Distinct(names)
}

// mostUndone keeps the note of a rollback over many deploys short.
const mostUndone = 8

// describeUndone lists deploys, the newest first.
func describeUndone(deploys []tocommit.Deploy) string {
	var all []string
	for _, d := range deploys[:min(len(deploys), mostUndone)] {
		if d.ByOtherTool {
			all = append(all, "one by another tool")
			continue
		}
		commit := fmt.Sprintf("%.8s", host.PlainName(d.Commit))
		all = append(all, cmp.Or(commit, "one without a commit")+by(d.By))
	}
	if more := len(deploys) - len(all); more > 0 {
		all = append(all, fmt.Sprint("and ", more, " more"))
	}
	return report.Counted(len(deploys), "deploy") + ": " + strings.Join(all, ", ")
}

// by names a deployer after a verb; it is empty if the records don't say who that was.
func by(deployer host.Deployer) string {
	if deployer.Person() == "" {
		return ""
	}
	return " by " + host.PlainName(deployer.Person())
}
