package fleet

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file keeps track of which replicas are available, and turns.go lets nodes begin by that.

// Replicas are the limits of rollout.maxUnavailable, and the nodes that they are about.
type Replicas struct {
	Budget rollout.Budget
	// Nodes are all that share a limited tag with a node of the run, selected or not. They need no systems, and of their profiles
	// only the settings.
	Nodes []nodemap.Node
	// Unusable names those that have none of [Fleet.Identities], because their SSH settings don't work here.
	Unusable []string
	// Named are those that the operator has selected by name, which a rollback doesn't spare.
	Named []string
}

// progress is how far this run has got with a replica.
type progress int

const (
	// atRest is before and after its turn.
	atRest progress = iota
	// starting is from the beginning of a turn that will change the host. It keeps other turns from beginning.
	starting
	// changing is from its first change to its result.
	changing
)

// replica is what a run knows about one of [Replicas.Nodes].
type replica struct {
	node nodemap.Node
	// isSelected says that it is a node of the run.
	isSelected bool

	// inUse has a token during a reading. reader is nil before the first, and readerSince says when it was made.
	inUse       chan struct{}
	reader      *deploy.Worker
	readerSince time.Time

	// [ledger.mu] guards the rest.
	progress progress
	// isPending says that its turn is still to come.
	isPending bool
	// deployID is that of this run's deploy of the node, until that has ended. changedAt is when it ended, if it changed the host.
	deployID  string
	changedAt time.Time
	// reading is the last one, and readAt when it began.
	reading rollout.Reading
	readAt  time.Time
	harm    harm
}

// harm is what a failure of this run may have done to a replica.
type harm int

const (
	unharmed harm = iota
	// suspected harm counts while the host is unavailable, and proven harm until the run ends.
	suspected
	proven
)

// ledger has the replicas of a run. Any goroutine may use it.
type ledger struct {
	fleet    *Fleet
	budget   rollout.Budget
	replicas []*replica
	byName   map[string]*replica
	// mayCopy is false in a plan, which sends nothing to a host, and in a rollback, which must be quick.
	mayCopy bool
	// inRollback is that of [rollout.Replica].
	inRollback bool

	mu sync.Mutex
	// ended is closed and replaced when a replica's turn ends.
	ended chan struct{}
}

// newLedger returns nil unless the run has limits.
func (f *Fleet) newLedger(tasks []*task) *ledger {
	if f.Replicas == nil {
		return nil
	}
	l := &ledger{fleet: f, budget: f.Replicas.Budget, byName: map[string]*replica{}, ended: make(chan struct{})}
	l.mayCopy = f.policy().Supplies
	l.inRollback = !f.policy().ReadsReplicas
	for _, node := range f.Replicas.Nodes {
		l.byName[node.Name] = &replica{node: node, inUse: make(chan struct{}, 1)}
		l.replicas = append(l.replicas, l.byName[node.Name])
	}
	for _, t := range tasks {
		if rep := l.byName[t.job.Node.Name]; rep != nil {
			rep.deployID = t.ID
			rep.isSelected, rep.isPending = true, true
			if l.inRollback && f.hasFoundDead(rep.node.Name) { // each try takes a whole timeout
				rep.reading = rollout.Reading{State: rollout.Unread, Cause: silence, IsSilent: true}
				rep.readAt = time.Now()
			}
		}
	}
	return l
}

// hasFoundDead reports whether the search for offline hosts, or a preview, has got no answer from a node's host.
func (f *Fleet) hasFoundDead(node string) bool {
	end := f.foretold[node]
	return f.Offline[node] != "" || (end != nil && end.Verdict == verdict.Unreachable)
}

// snapshot describes the replicas for a decision. Those that have got as far as from count as changing. The caller holds [ledger.mu].
func (l *ledger) snapshot(from progress) []rollout.Replica {
	return lists.Map(l.replicas, func(rep *replica) rollout.Replica {
		described := rollout.Replica{
			Name: rep.node.Name, Tags: rep.node.Tags, Awaits: rep.node.Awaits, Reading: rep.reading, InRollback: l.inRollback,
			IsPending: rep.isPending || rep.progress == starting, IsStarting: rep.progress == starting, Changing: rep.progress >= from,
			IsHarmed: rep.harm == proven || (rep.harm == suspected && rep.reading.State != rollout.Available),
		}
		if l.inRollback && !rep.changedAt.IsZero() { // a rollback that has failed may have left no record
			described.IsRolledBack = true
		}
		return described
	})
}

// freshness says which readings a decision accepts.
type freshness struct {
	// since is when the oldest may have begun.
	since time.Time
	// sparesSilent accepts an older reading of a host that gave no answer, because each try takes a whole timeout.
	sparesSilent bool
	// evenInRollback makes a rollback go by since, too. Otherwise it reads a host once, and again after changing it.
	evenInRollback bool
}

// isOutdated reports whether a replica must be read again. The caller holds [ledger.mu].
func (l *ledger) isOutdated(rep *replica, wanted freshness) bool {
	isGone := rep.reading.IsSilent && rep.reading.State != rollout.Busy
	isSpared := wanted.sparesSilent && isGone && time.Since(rep.readAt) < job.DefaultProbeAge
	return rep.readAt.IsZero() || rep.readAt.Before(rep.changedAt) || (rep.readAt.Before(wanted.since) && !isSpared)
}

// decide reads the peers of some nodes as far as needed, and calls decision with all replicas. No turn begins or ends during that
// call. Replicas that have got as far as from count as changing, and aren't read.
func (l *ledger) decide(ctx context.Context, nodes []string, from progress, wanted freshness, decision func([]rollout.Replica)) {
	if l.inRollback && !wanted.evenInRollback {
		wanted = freshness{}
	}
	for {
		l.mu.Lock()
		all := l.snapshot(from)
		peers := map[string]bool{}
		for _, node := range nodes {
			for _, peer := range l.budget.Peers(node, all) {
				peers[peer] = true
			}
		}
		due := lists.Filter(l.replicas, func(rep *replica) bool {
			matters := peers[rep.node.Name] || (l.inRollback && rep.isSelected) // for its order
			return matters && rep.progress < from && l.isOutdated(rep, wanted)
		})
		if len(due) == 0 {
			defer l.mu.Unlock()
			decision(all)
			return
		}
		l.mu.Unlock()
		sideBySide(due, visitsAtOnce, func(rep *replica) { l.read(ctx, rep, wanted) })
	}
}

// ask returns what judge says about a node that wants to go on to a stage. If the node takes room, it has reached that stage.
func (l *ledger) ask(ctx context.Context, node string, stage progress, wanted freshness, judge func([]rollout.Replica) rollout.Standing) (standing rollout.Standing) {
	if obstacles := l.ownObstacles(node, stage); obstacles != nil {
		return rollout.Standing{Obstacles: obstacles}
	}
	l.decide(ctx, []string{node}, stage, wanted, func(all []rollout.Replica) {
		standing = judge(all)
		if rep := l.byName[node]; standing.TakesRoom && rep != nil {
			rep.progress = max(rep.progress, stage)
		}
	})
	return standing
}

// brokenFirst orders the nodes of a rollback: a healthy replica should serve until the broken ones are repaired.
func (l *ledger) brokenFirst(ctx context.Context, waiting []*task) (ordered []*task) {
	if len(waiting) < 2 {
		return waiting
	}
	l.decide(ctx, nil, starting, freshness{}, func(all []rollout.Replica) {
		ordered = rollout.BrokenFirst(waiting, func(t *task) string { return t.job.Node.Name }, all)
	})
	return ordered
}

// known describes the replicas by their last readings.
func (l *ledger) known() []rollout.Replica {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.snapshot(changing)
}

// begin notes that a node's turn has come.
func (l *ledger) begin(node string) {
	if l == nil || l.byName[node] == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.byName[node].isPending = false
}

// ownObstacles returns the limits that this run's own deploys use up. No reading could make room then.
func (l *ledger) ownObstacles(node string, from progress) rollout.Obstacles {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := l.snapshot(from)
	for i := range all {
		all[i].Reading, all[i].IsHarmed = rollout.Reading{}, false
	}
	return l.budget.Obstacles(node, all)
}

// nextEnd returns a channel that is closed when the next turn of a replica ends.
func (l *ledger) nextEnd() <-chan struct{} {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ended
}

// end gives back the room that a node has had. From now on, only a new reading says whether its host is available.
func (l *ledger) end(result report.Result, isOnlyUnwell bool) {
	if l == nil || l.byName[result.Node] == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	rep := l.byName[result.Node]
	if rep.progress == changing {
		if !isOnlyUnwell { // that fault is older than this run
			rep.harm = max(rep.harm, harmOf(result, rep.reading))
		}
		rep.changedAt, rep.reading = time.Now(), rollout.Reading{}
	}
	if !l.inRollback || !rep.reading.IsSilent { // a rollback doesn't wait for a dead host twice
		rep.readAt = time.Time{}
	}
	rep.progress, rep.isPending, rep.deployID = atRest, false, ""
	close(l.ended)
	l.ended = make(chan struct{})
}

// harmOf says whether a deploy has left its host worse than the reading before it. One that has failed by a check which
// failed before has only not repaired the host.
func harmOf(result report.Result, before rollout.Reading) harm {
	isOldFailure := func(step steps.Taken) bool {
		return step.State == steps.Failed && slices.Contains(before.FailingChecks, step.Name)
	}
	isRefusal := result.Verdict.Row().HostChanged == verdict.No // though a step or a secret before it may have changed the host
	blamesNoService := slices.Contains([]verdict.Verdict{verdict.Unfinalized, verdict.NotRebooted, verdict.Superseded}, result.Verdict)
	switch {
	case result.Verdict.Good(), result.HostChanged == verdict.No, slices.ContainsFunc(result.Steps, isOldFailure):
		return unharmed
	case isRefusal, blamesNoService:
		return suspected
	}
	return proven
}

// blame notes that the watch has found a late failure of a node.
func (l *ledger) blame(node string) {
	if l == nil || l.byName[node] == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	rep := l.byName[node]
	rep.harm, rep.readAt = proven, time.Time{}
}

// blindSpots warns of the checks that the last readings of a node's peers have left out.
func (l *ledger) blindSpots(node string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.budget.BlindSpots(node, l.snapshot(changing))
}

// read reads a replica's host, unless somebody else has done so meanwhile.
func (l *ledger) read(ctx context.Context, rep *replica, wanted freshness) {
	rep.inUse <- struct{}{}
	defer func() { <-rep.inUse }()
	l.mu.Lock()
	isDue, deployID, changedAt, last := l.isOutdated(rep, wanted), rep.deployID, rep.changedAt, rep.reading
	l.mu.Unlock()
	if !isDue {
		return
	}
	if l.inRollback && !rep.isSelected { // an outage is no time to wait for a host that stays as it is
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, targetWait)
		defer cancel()
	}
	began := time.Now()
	if rep.reader == nil || rep.readerSince.Before(changedAt) { // our reboot may have left a connection that never answers
		rep.disconnect()
		rep.reader, rep.readerSince = l.newReader(rep.node, !changedAt.IsZero()), began
	}
	var unread *verdict.Decision
	reading := rollout.Reading{State: rollout.Unread, Cause: "its SSH settings don't work here"}
	if !slices.Contains(l.fleet.Replicas.Unusable, rep.node.Name) {
		reading, unread = rep.reader.Visit().Availability(ctx, deployID, l.mayCopy)
	}
	if unread != nil {
		reading = withoutAnswer(*unread, last)
		reading.IsSilent = true
	}
	if unread != nil || slices.Index(l.replicas, rep) >= mostKeptOpen {
		rep.disconnect()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	rep.reading, rep.readAt = reading, began
}

// withoutAnswer is the reading of a host that could not be read, given the one before.
func withoutAnswer(why verdict.Decision, last rollout.Reading) rollout.Reading {
	switch {
	case last.State == rollout.Busy: // that deploy may be rebooting it
		return last
	case why.Verdict == verdict.Skipped:
		return rollout.Reading{}
	case why.Verdict == verdict.Unreachable:
		return rollout.Reading{State: rollout.Unread, Cause: silence}
	}
	return rollout.Reading{State: rollout.Unread, Cause: "it can't be read: " + why.Reason.FirstLine().Public()}
}

// newReader returns a worker that only reads a node's host, over a connection of its own. An optional host may be offline, unless
// this run has changed it or an earlier one may have cut it off.
func (l *ledger) newReader(node nodemap.Node, isChanged bool) *deploy.Worker {
	f := l.fleet
	isLockedOut := f.Lockout != nil && f.Lockout(node.Name).Verdict != ""
	node.MaySkip = node.Optional && !isChanged && !isLockedOut
	node.NoSystem, node.Secrets = node.NoNixOS, nil
	node.Toplevel = storepath.Path{} // its checks are about the system that it runs
	rules := f.Rules
	rules.Owners = nil // it would evaluate systems
	s := rules.Sessions(session.Target{Node: node, Identity: f.Identities[node.Name], FirstTry: true, Patience: f.Limits.Reconnect})[0]
	options := job.Options{Goal: job.GoalVisit, Limits: f.Limits, NoSteps: f.NoSteps, NoSecrets: true}
	return deploy.New(job.New(options, node, s.Here()), s, &f.Tools, nil, func(report.Record) {})
}

func (rep *replica) disconnect() {
	if rep.reader != nil {
		rep.reader.Session.Close()
	}
}

// close ends the connections of the readers.
func (l *ledger) close() {
	if l != nil {
		sideBySide(l.replicas, visitsAtOnce, (*replica).disconnect)
	}
}

// silence is why an unreachable replica counts as unavailable.
const silence = "it doesn't answer"
