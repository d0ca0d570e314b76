// Package lastchange decides which hosts a rollback takes: those that still have the last change among the selected hosts.
package lastchange

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Kind is how a host was changed. It is empty for a deploy of a system or profile.
type Kind string

const (
	FailedRotation Kind = "secrets"
	OtherTool      Kind = "other-tool"
)

// Deploy is what one run did to the system or to one profile of a host.
type Deploy struct {
	// RunRecord has as much as is known. Earlier releases and other tools leave little more than a time.
	host.RunRecord
	Kind Kind `json:"kind,omitempty"`
	// Switched is when the run got to the host; zero if that isn't known.
	Switched time.Time `json:"switched,omitzero"`

	Node, Part, System string `json:"-"`
	// Pending says that the host's next rollback would undo this deploy, and Failed that it has not ended well.
	Pending, Failed bool `json:"-"`
	// InPlace says that the host runs or boots its system, and Given that --run names it.
	InPlace, Given bool `json:"-"`
}

// Evidence is what the hosts and this machine's reports show.
type Evidence struct {
	Deploys []Deploy
	// Unread has the selected parts of each node whose host has not answered.
	Unread map[string][]string
	// Attempt is this machine's last deploy, if the operator may mean that although no host shows it; else nil.
	Attempt *Attempt
	// Retried are the [Decision.Runs] of an earlier try, whose change still counts.
	Retried []Deploy
	// Given is the run of --run, or nil. It has a time if it is this machine's last deploy.
	Given *Attempt
}

// Attempt is a run, whether or not it has reached the selected hosts.
type Attempt struct {
	ID          string
	Time        time.Time
	ChangedHost bool
}

// Action is what a rollback does with a node that the operator has not named.
type Action int

const (
	Stay Action = iota
	Undo
	Refuse
)

// Decision is what a rollback undoes, and where.
type Decision struct {
	// Runs begin with the last run of the change, and go back in time. They are empty if there is no change to undo.
	Runs    []Deploy
	Actions map[string]Action
	// Refusal, if not 0, refuses --run on all nodes. Newest is then the latest deploy that it could undo, if any.
	Refusal cause.Kind
	Newest  Deploy
}

// mostRuns keeps the first line of a rollback's report short.
const mostRuns = 32

// Decide says for each node whether it goes back, stays or is refused.
func Decide(e Evidence) Decision {
	if e.Given != nil {
		return e.checkGiven()
	}
	decision := Decision{Actions: map[string]Action{}}
	changes := stack(slices.Concat(e.Deploys, e.Retried))
	for len(changes) > 0 && !slices.ContainsFunc(changes[len(changes)-1], e.awaitsRollback) {
		changes = changes[:len(changes)-1]
	}
	if len(changes) == 0 {
		return decision
	}
	last := changes[len(changes)-1]
	isMissed := e.missesHosts(last)
	for _, d := range last {
		if d.Pending && (!isMissed || d.Failed) {
			decision.Actions[d.Node] = Undo
		} else if d.Pending && !e.Attempt.ChangedHost {
			decision.Actions[d.Node] = Refuse
		}
	}
	runs := slices.CompactFunc(slices.Concat(changes...), isSameRun)
	for _, d := range slices.Backward(runs) {
		if !isMissed && len(decision.Runs) < mostRuns {
			decision.Runs = append(decision.Runs, Deploy{RunRecord: d.RunRecord, Kind: d.Kind, Switched: d.Switched})
		}
	}
	return decision
}

// awaitsRollback reports whether a host still has the deploy's run, or one that can't be read may have it.
func (e Evidence) awaitsRollback(d Deploy) bool {
	if len(e.Retried) > 0 {
		return isSameRun(d, e.Retried[0])
	}
	for node, parts := range e.Unread {
		if slices.ContainsFunc(parts, func(part string) bool { return d.Selects(node, part) }) {
			return true
		}
	}
	return d.Pending
}

// missesHosts reports whether the attempt is newer than all that the hosts show, so that "apply || rollback" must not undo that.
func (e Evidence) missesHosts(last []Deploy) bool {
	isSince := func(d Deploy) bool { return !d.Time.Before(e.Attempt.Time) }
	return e.Attempt != nil && last[len(last)-1].ID != e.Attempt.ID && !slices.ContainsFunc(e.Deploys, isSince)
}

// checkGiven refuses --run if nobody knows its run, or if the operator may mean a newer one.
func (e Evidence) checkGiven() (decision Decision) {
	for _, d := range e.Deploys {
		if d.InPlace && host.IsRunName(d.ID) && d.Time.After(decision.Newest.Time) { // a host must not write our advice
			decision.Newest = d
		}
	}
	switch isLast := !e.Given.Time.IsZero(); {
	case isLast && decision.Newest.Time.After(e.Given.Time) && !decision.Newest.Given:
		decision.Refusal = cause.NewerRun
	case !isLast && !slices.ContainsFunc(e.Deploys, func(d Deploy) bool { return d.Given }):
		decision.Refusal = cause.UnknownRun
	}
	return decision
}

// isSameRun compares times, because earlier releases gave a run another name on each host.
func isSameRun(a, b Deploy) bool { return a.Time.Equal(b.Time) && a.Kind == b.Kind }

// maxPause is the longest time between two runs that make one change without a commit to show it.
const maxPause = 10 * time.Minute

// follows reports whether a deploy belongs with an earlier one, provided that no other change lies between them.
func (d Deploy) follows(earlier Deploy) bool {
	isSoon := d.Time.Sub(earlier.Time) <= maxPause || d.Time.Sub(earlier.Switched) <= maxPause
	switch {
	case d.Kind != earlier.Kind:
		return false
	case d.Kind == OtherTool:
		return true
	case d.Kind == FailedRotation:
		return isSoon
	case d.Commit != "" && earlier.Commit != "":
		return d.Commit == earlier.Commit
	case d.SameRevision(earlier.RunRecord): // the command was repeated, or an edit was tried on one host first
		return isSoon || d.Selected == earlier.Selected
	case d.By == host.Deployer{} || earlier.By == host.Deployer{}: // a later deploy has replaced the record that would tell more
		return isSoon
	}
	return isSoon && d.By == earlier.By && d.Commit == earlier.Commit
}

// continues reports whether the deploys of one run belong to the change before them.
func continues(run, change []Deploy) bool {
	first := run[0]
	isRetried := func(old Deploy) bool { return old.ID != "" && old.ID == first.ID }
	isReplaced := func(old Deploy) bool {
		replaces := func(d Deploy) bool { return d.Node == old.Node && d.Part == old.Part && d.System != old.System }
		return slices.ContainsFunc(run, replaces) || first.Contradicts(old.RunRecord)
	}
	return slices.ContainsFunc(change, isRetried) || (slices.ContainsFunc(change, first.follows) && !slices.ContainsFunc(change, isReplaced))
}

// stack groups deploys into changes, the oldest first.
func stack(deploys []Deploy) (changes [][]Deploy) {
	rest := slices.SortedStableFunc(slices.Values(deploys), func(a, b Deploy) int { return a.Time.Compare(b.Time) })
	for len(rest) > 0 {
		n := 1
		for n < len(rest) && isSameRun(rest[n], rest[0]) {
			n++
		}
		if len(changes) == 0 || !continues(rest[:n], changes[len(changes)-1]) {
			changes = append(changes, nil)
		}
		changes[len(changes)-1] = append(changes[len(changes)-1], rest[:n]...)
		rest = rest[n:]
	}
	return changes
}
