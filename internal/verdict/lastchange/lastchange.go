// Package lastchange decides which hosts a rollback takes: those that still have the last change among the selected hosts.
package lastchange

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Kind is how a host was changed. It is empty for a deploy of a system or profile.
type Kind string

const (
	Rotation       Kind = "rotation"
	FailedRotation Kind = "secrets"
	OtherTool      Kind = "other-tool"
	// Rollback is only for [Group]. To [Decide], a rollback takes a change away and is none itself.
	Rollback Kind = "rollback"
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
	// Irreversible says that the host has nothing to go back to: a rotation has dropped the old values, or a profile has no earlier generation.
	Irreversible bool `json:"-"`
	// Secrets are those that a rotation has changed.
	Secrets []string `json:"-"`
}

// Evidence is what the hosts and this machine's reports show.
type Evidence struct {
	Deploys []Deploy
	// Unread has the selected parts of each node whose host has not answered.
	Unread map[string][]string
	// Now is when the hosts were read, and OwnCommit is the commit of the operator's checkout, if that is clean.
	Now       time.Time
	OwnCommit string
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
	// Refuse follows a deploy that changed no host, and RefuseRotation a successful rotation.
	Refuse
	RefuseRotation
)

// Decision is what a rollback undoes, and where.
type Decision struct {
	// Runs begin with the last run of the change, and go back in time. They are empty if there is no change to undo.
	Runs []Deploy
	// Actions are by node, and Parts has the system and profiles that go back on each.
	Actions map[string]Action
	Parts   map[string][]string
	// Kept is what the change has done irreversibly. If that is a rotation and nothing else, Earlier is what the hosts
	// still have of the last change that can be undone.
	Kept, Earlier []Deploy
	// Unread is that of the evidence. IsGuess says that such a host may have a newer change, and that the one found is
	// not the operator's own commit.
	Unread  map[string][]string
	IsGuess bool
	// Future are the nodes that have a deploy dated after the present, so that the order of changes may be wrong.
	Future []string
	// Refusal, if not 0, refuses --run on all nodes. Newest is then the latest deploy that it could undo, if any.
	Refusal cause.Kind
	Newest  Deploy
}

const (
	// mostRuns keeps the first line of a rollback's report short.
	mostRuns = 32
	// ClockTolerance is how far the clocks of deployers and hosts may differ without a warning.
	ClockTolerance = time.Minute
)

// Decide says for each node whether it goes back, stays or is refused.
func Decide(e Evidence) Decision {
	if e.Given != nil {
		return e.checkGiven()
	}
	decision := Decision{Actions: map[string]Action{}, Parts: map[string][]string{}, Unread: e.Unread, Future: e.future()}
	changes := stack(slices.Concat(e.Deploys, e.Retried))
	for len(changes) > 0 && !slices.ContainsFunc(decisive(changes[len(changes)-1]), e.awaitsRollback) {
		changes = changes[:len(changes)-1]
	}
	if len(changes) == 0 {
		return decision
	}
	last := changes[len(changes)-1]
	isMissed := e.missesHosts(last)
	for _, d := range pending(decisive(last)) {
		switch {
		case isMissed && !d.Failed:
			if !e.Attempt.ChangedHost && decision.Actions[d.Node] != Undo {
				decision.Actions[d.Node] = Refuse
			}
		case isRotation(d):
			decision.Actions[d.Node] = RefuseRotation
		default:
			decision.Actions[d.Node] = Undo
			decision.Parts[d.Node] = append(decision.Parts[d.Node], d.Part)
		}
	}
	if isMissed {
		return decision
	}
	canUndo := slices.ContainsFunc(last, isReversible)
	rotates := slices.ContainsFunc(last, isRotation)
	if canUndo || rotates {
		decision.Kept = slices.DeleteFunc(pending(last), func(d Deploy) bool { return isReversible(d) || d.Kind == OtherTool })
	}
	if rotates && !canUndo {
		decision.Earlier = lastReversible(changes)
		return decision
	}
	decision.Runs = runsOf(changes)
	isOwn := e.OwnCommit != "" && e.OwnCommit == decision.Runs[0].Commit
	decision.IsGuess = len(decision.Parts) > 0 && len(e.Retried) == 0 && !isOwn && len(decision.Unknown()) > 0
	return decision
}

// Unknown are the unread nodes that nothing shows to have the change.
func (d Decision) Unknown() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.Unread)), func(node string) bool { return d.Actions[node] != Stay })
}

func isReversible(d Deploy) bool { return !d.Irreversible }
func isRotation(d Deploy) bool   { return d.Kind == Rotation }

func pending(deploys []Deploy) []Deploy {
	return slices.DeleteFunc(slices.Clone(deploys), func(d Deploy) bool { return !d.Pending })
}

// decisive returns the deploys that decide whether hosts still have a change. What is irreversible only counts if the change
// has nothing else, or no rollback would ever get past a deploy that has also added a secret or a profile.
func decisive(change []Deploy) []Deploy {
	if !slices.ContainsFunc(change, isReversible) {
		return change
	}
	return slices.DeleteFunc(slices.Clone(change), func(d Deploy) bool { return d.Irreversible })
}

// lastReversible returns what the hosts still have of the newest change that can be undone.
func lastReversible(changes [][]Deploy) []Deploy {
	for _, change := range slices.Backward(changes) {
		if left := pending(decisive(change)); slices.ContainsFunc(left, isReversible) && !change[0].Time.IsZero() {
			return left
		}
	}
	return nil
}

// runsOf returns [Decision.Runs].
func runsOf(changes [][]Deploy) (runs []Deploy) {
	deploys := slices.DeleteFunc(slices.Concat(changes...), isRotation)
	for _, d := range slices.Backward(slices.CompactFunc(deploys, isSameRun)) {
		runs = append(runs, Deploy{RunRecord: d.RunRecord, Kind: d.Kind, Switched: d.Switched})
	}
	return runs[:min(len(runs), mostRuns)]
}

// future returns [Decision.Future].
func (e Evidence) future() []string {
	ahead := lists.Filter(pending(e.Deploys), func(d Deploy) bool { return d.Time.After(e.Now.Add(ClockTolerance)) })
	return lists.Distinct(lists.Map(ahead, func(d Deploy) string { return d.Node }))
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
	case d.Kind != earlier.Kind, d.Kind == Rollback:
		return false
	case d.Kind == OtherTool:
		return true
	case d.Kind == FailedRotation || d.Kind == Rotation:
		return isSoon
	case d.Commit != "" && earlier.Commit != "":
		return d.Commit == earlier.Commit
	case d.SameRevision(earlier.RunRecord): // the command was repeated, or an edit was tried on one host first
		return isSoon || d.Selected == earlier.Selected
	case d.By == host.Deployer{} || earlier.By == host.Deployer{}: // a later deploy has replaced the record that would tell more
		return isSoon
	}
	d.By.Actor = earlier.By.Actor // it decides nothing
	return isSoon && d.By.WithoutJob() == earlier.By.WithoutJob() && d.Commit == earlier.Commit
}

// continues reports whether the deploys of one run belong to the change before them.
func continues(run, change []Deploy) bool {
	first := run[0]
	isRetried := func(old Deploy) bool { return old.ID != "" && old.ID == first.ID }
	isReplaced := func(old Deploy) bool {
		replaces := func(d Deploy) bool { return d.Node == old.Node && d.Part == old.Part && d.System != old.System }
		return slices.ContainsFunc(run, replaces) || first.Contradicts(old.RunRecord)
	}
	isNext := slices.ContainsFunc(change, first.follows) && isRotation(first) == isRotation(change[0])
	return slices.ContainsFunc(change, isRetried) || (isNext && !slices.ContainsFunc(change, isReplaced))
}

// byTime puts a run's rotations after its other deploys, which decide whether the run joins earlier ones.
func byTime(a, b Deploy) int { return cmp.Or(a.Time.Compare(b.Time), cmp.Compare(a.Kind, b.Kind)) }

// stack groups deploys into changes, the oldest first.
func stack(deploys []Deploy) (changes [][]Deploy) {
	rest := slices.SortedStableFunc(slices.Values(deploys), byTime)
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

// Group sorts values into the changes that their deploys make, the oldest first.
func Group[T any](values []T, deployOf func(T) Deploy) (groups [][]T) {
	rest := slices.SortedStableFunc(slices.Values(values), func(a, b T) int { return byTime(deployOf(a), deployOf(b)) })
	for _, change := range stack(lists.Map(rest, deployOf)) {
		groups = append(groups, rest[:len(change)])
		rest = rest[len(change):]
	}
	return groups
}
