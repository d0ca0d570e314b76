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

	// inUse has a token during a reading. reader is nil before the first, and readerSince says when it was made.
	inUse       chan struct{}
	reader      *deploy.Worker
	readerSince time.Time

	// [ledger.mu] guards the rest.
	progress progress
	// deployID is that of this run's deploy of the node, until that has ended. changedAt is when it ended, if it changed the host.
	deployID  string
	changedAt time.Time
	// reading is the last one, and readAt when it began.
	reading rollout.Reading
	readAt  time.Time
	// isHarmed is that of [rollout.Replica].
	isHarmed bool
}

// ledger has the replicas of a run. Any goroutine may use it.
type ledger struct {
	fleet    *Fleet
	budget   rollout.Budget
	replicas []*replica
	byName   map[string]*replica
	// mayCopy is false in a plan, which sends nothing to a host, and in a rollback, which must be quick.
	mayCopy bool

	mu sync.Mutex
	// ended is closed and replaced when a replica's turn ends.
	ended chan struct{}
}

// newLedger returns nil unless the run has limits. A plan passes no tasks.
func (f *Fleet) newLedger(tasks []*task) *ledger {
	if f.Replicas == nil {
		return nil
	}
	l := &ledger{fleet: f, budget: f.Replicas.Budget, byName: map[string]*replica{}, mayCopy: len(tasks) > 0 && f.policy().Supplies, ended: make(chan struct{})}
	for _, node := range f.Replicas.Nodes {
		l.byName[node.Name] = &replica{node: node, inUse: make(chan struct{}, 1)}
		l.replicas = append(l.replicas, l.byName[node.Name])
	}
	for _, t := range tasks {
		if rep := l.byName[t.job.Node.Name]; rep != nil {
			rep.deployID = t.ID
		}
	}
	return l
}

// snapshot describes the replicas for a decision. Those that have got as far as from count as changing. The caller holds [ledger.mu].
func (l *ledger) snapshot(from progress) []rollout.Replica {
	return lists.Map(l.replicas, func(rep *replica) rollout.Replica {
		described := rollout.Replica{Name: rep.node.Name, Tags: rep.node.Tags, Changing: rep.progress >= from, IsHarmed: rep.isHarmed}
		if l.fleet.policy().ReadsReplicas { // no reading may keep a host on a bad system
			described.Reading = rep.reading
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
}

// isOutdated reports whether a replica must be read again. The caller holds [ledger.mu].
func (l *ledger) isOutdated(rep *replica, wanted freshness) bool {
	isGone := rep.reading.IsSilent && rep.reading.State != rollout.Busy
	isSpared := wanted.sparesSilent && isGone && time.Since(rep.readAt) < job.DefaultProbeAge
	return rep.readAt.IsZero() || rep.readAt.Before(rep.changedAt) || (rep.readAt.Before(wanted.since) && !isSpared)
}

// decide reads the peers of some nodes as far as needed, and calls decision with all replicas. No turn begins or ends during that
// call. Replicas that have got as far as from count as changing, and aren't read. A rollback reads none here.
func (l *ledger) decide(ctx context.Context, nodes []string, from progress, wanted freshness, decision func([]rollout.Replica)) {
	for {
		l.mu.Lock()
		all := l.snapshot(from)
		var due []*replica
		for _, node := range nodes {
			for _, peer := range l.budget.Peers(node, all) {
				rep := l.byName[peer]
				if rep.progress < from && l.isOutdated(rep, wanted) && !slices.Contains(due, rep) {
					due = append(due, rep)
				}
			}
		}
		if len(due) == 0 || !l.fleet.policy().ReadsReplicas {
			defer l.mu.Unlock()
			decision(all)
			return
		}
		l.mu.Unlock()
		sideBySide(due, visitsAtOnce, func(rep *replica) { l.read(ctx, rep, wanted) })
	}
}

// ask returns what keeps a node from going on to a stage. If nothing does and takesRoom is set, the node has reached that stage.
func (l *ledger) ask(ctx context.Context, node string, stage progress, wanted freshness, takesRoom bool) (obstacles rollout.Obstacles) {
	if obstacles = l.ownObstacles(node, stage); obstacles != nil {
		return obstacles
	}
	l.decide(ctx, []string{node}, stage, wanted, func(all []rollout.Replica) {
		obstacles = l.budget.Obstacles(node, all)
		if rep := l.byName[node]; obstacles == nil && takesRoom && rep != nil {
			rep.progress = max(rep.progress, stage)
		}
	})
	return obstacles
}

// brokenFirst orders the nodes of a rollback, which no reading holds back: a healthy replica should serve until the broken ones are
// repaired. It reads each replica among them once.
func (l *ledger) brokenFirst(ctx context.Context, waiting []*task) []*task {
	var replicas []*replica
	for _, t := range waiting {
		if rep := l.byName[t.job.Node.Name]; rep != nil && t.foregone == nil {
			replicas = append(replicas, rep)
		}
	}
	if len(replicas) < 2 {
		return waiting
	}
	sideBySide(replicas, visitsAtOnce, func(rep *replica) { l.read(ctx, rep, freshness{}) })
	l.mu.Lock()
	defer l.mu.Unlock()
	isBroken := func(t *task) bool {
		rep := l.byName[t.job.Node.Name]
		return rep != nil && rep.reading.State == rollout.Down
	}
	return slices.Concat(lists.Filter(waiting, isBroken), slices.DeleteFunc(slices.Clone(waiting), isBroken))
}

// ownObstacles returns the limits that this run's own deploys use up. No reading could make room then.
func (l *ledger) ownObstacles(node string, from progress) rollout.Obstacles {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := l.snapshot(from)
	for i := range all {
		all[i].Reading = rollout.Reading{}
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
func (l *ledger) end(result report.Result) {
	if l == nil || l.byName[result.Node] == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	rep := l.byName[result.Node]
	if rep.progress == changing {
		rep.isHarmed = rep.isHarmed || hasHarmed(result, rep.reading)
		rep.changedAt, rep.reading = time.Now(), rollout.Reading{}
	}
	rep.progress, rep.deployID, rep.readAt = atRest, "", time.Time{}
	close(l.ended)
	l.ended = make(chan struct{})
}

// hasHarmed reports whether a deploy may have left its host worse than the reading before it. One that has failed by a check which
// failed before has only not repaired the host.
func hasHarmed(result report.Result, before rollout.Reading) bool {
	isOldFailure := func(step steps.Taken) bool {
		return step.State == steps.Failed && slices.Contains(before.FailingChecks, step.Name)
	}
	return !result.Verdict.Good() && result.HostChanged != verdict.No && !slices.ContainsFunc(result.Steps, isOldFailure)
}

// blame notes that the watch has found a late failure of a node.
func (l *ledger) blame(node string) {
	if l == nil || l.byName[node] == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	rep := l.byName[node]
	rep.isHarmed, rep.readAt = true, time.Time{}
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
		return rollout.Reading{State: rollout.Unread, Cause: "it doesn't answer"}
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
