package fleet

import (
	"context"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
)

// This file lets replicas take turns, so that no limit of rollout.maxUnavailable is exceeded. README.md has the reasons.

const (
	// readingAge is how old the readings may be on which a turn begins, times [rollout.Budget.Leeway]. The first change needs new ones.
	readingAge = 5 * time.Second
	// busyInterval is the time between two readings of a replica that another deploy is changing.
	busyInterval = 2 * time.Second
)

// turn is what a node knows about its room in the limits. It has no lock: the scheduler owns it until the node's turn begins, and
// the node's goroutine from then on. In lockstep, the group's goroutine also uses it while the nodes wait at a barrier.
type turn struct {
	// noRoom says why it must not change its host; empty if that isn't decided.
	noRoom string
	// hold is for the advice of a node that doesn't start because of the limits. isSpared says that a rollback has spared it.
	hold     *rollout.Hold
	isSpared bool
	// restarts reports whether its rollback may restart a unit; nil until that has mattered.
	restarts func(unit string) bool
	// waitsSince is when it began to wait for another deploy, and waitsFor is what it has last said about that.
	waitsSince time.Time
	waitsFor   string
}

// endWait gives the next wait for another deploy its whole time.
func (t *turn) endWait() { t.waitsSince, t.waitsFor = time.Time{}, "" }

// recentReadings are good enough for a node to begin its turn and to take its lock. Reading a large fleet takes longer than [readingAge],
// so without the leeway each node would read it all again. Replicas that have got as far as from count as changing.
func (l *ledger) recentReadings(node string, from progress) freshness {
	l.mu.Lock()
	defer l.mu.Unlock()
	age := time.Duration(l.budget.Leeway(node, l.snapshot(from))) * readingAge
	return freshness{since: time.Now().Add(-age), sparesSilent: true}
}

// nextWithRoom waits for the first of the nodes that may begin. If none ever can, it returns the first with [turn.noRoom] set, or
// nil if later waves should go first.
func (r *Run) nextWithRoom(ctx context.Context, waiting []*task) *task {
	for {
		isIdle, began := r.isIdle(), time.Now()
		next, held := r.firstWithRoom(ctx, waiting, func(node string) freshness { return r.ledger.recentReadings(node, starting) })
		if next == nil && isIdle { // nobody gives up on old readings
			next, held = r.firstWithRoom(ctx, waiting, func(string) freshness { return freshness{since: began} })
		}
		if next != nil {
			next.endWait()
			return next
		}
		var readAgain <-chan time.Time
		for _, t := range waiting {
			if r.awaitsOtherDeploy(t, held[t].Obstacles) {
				readAgain = time.After(busyInterval)
			}
		}
		if isIdle && readAgain == nil {
			switch r.order.Unblock(waiting, r.counted[r.current.To:], held) {
			case rollout.Postpone:
				return nil
			case rollout.GiveUp:
				r.giveUp(waiting, held)
				return waiting[0] // it is ready, because no node is under way
			}
			continue
		}
		select {
		case <-r.oneEnded:
		case <-readAgain:
		}
	}
}

// giveUp decides that the nodes without room never start.
func (r *Run) giveUp(waiting []*task, held map[*task]rollout.Standing) {
	stuck := lists.Filter(waiting, func(t *task) bool { return held[t].Obstacles != nil })
	for _, t := range stuck {
		t.noRoom = held[t].Obstacles.String()
		r.explainHold(t, held[t].Obstacles, stuck)
	}
}

// firstWithRoom returns the first node that is ready and has room or needs none. Without one, it says what is in the way of each.
func (r *Run) firstWithRoom(ctx context.Context, waiting []*task, wanted func(node string) freshness) (*task, map[*task]rollout.Standing) {
	if r.ledger.inRollback {
		waiting = r.ledger.brokenFirst(ctx, waiting)
	}
	next, held := r.order.Choose(waiting, func(i int, mayYield bool) rollout.Standing {
		t := waiting[i]
		name := t.job.Node.Name
		if !r.ready(t) {
			return rollout.Standing{IsUnready: true}
		}
		if r.ledger.byName[name] == nil || t.foregone != nil || t.noRoom != "" || r.heldBack(ctx, t) != "" {
			return rollout.Standing{}
		}
		if i >= probesAhead { // each probe would keep a connection open until the turn
			if obstacles := r.ledger.ownObstacles(name, starting); obstacles != nil {
				return rollout.Standing{Obstacles: obstacles}
			}
		}
		if !r.needsRoom(t) {
			return rollout.Standing{}
		}
		standing := r.ledger.ask(ctx, name, starting, wanted(name), func(all []rollout.Replica) rollout.Standing {
			return r.ledger.budget.Standing(name, all, mayYield)
		})
		if ctx.Err() != nil {
			return rollout.Standing{}
		}
		return standing
	})
	if next < 0 {
		return nil, held
	}
	return waiting[next], nil
}

// needsRoom reports whether the early probe shows that a node will change its host. [Run.permit] catches the others that do.
func (r *Run) needsRoom(t *task) (needs bool) {
	r.fleet.probe(t)
	t.whileWaiting(func() { needs = t.Record.End() == nil && t.Record.Plan().NeedsRoom() })
	return needs
}

// isIdle reports whether no node is under way.
func (r *Run) isIdle() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !slices.ContainsFunc(r.counted, func(t *task) bool { return t.begun.isSet() && t.result == nil })
}

// awaitsOtherDeploy reports whether a node should go on waiting for a replica that another deploy is changing. It waits as long
// as for the lock of its own host.
func (r *Run) awaitsOtherDeploy(t *task, obstacles rollout.Obstacles) bool {
	busy := lists.Union(obstacles.Busy())
	if len(busy) == 0 {
		t.endWait()
		return false
	}
	if t.waitsSince.IsZero() {
		t.waitsSince = time.Now()
	}
	if text := "waiting for another deploy of " + report.Some(busy) + " (maxUnavailable)"; text != t.waitsFor {
		t.waitsFor = text
		r.fleet.emit(report.Record{Progress: &report.Progress{Time: time.Now(), Node: t.job.Node.Name, Phase: report.Wait, Text: text}})
	}
	limits := r.fleet.Limits
	return time.Since(t.waitsSince) < time.Duration(limits.LockAttempts)*limits.LockInterval
}

// postpone moves the nodes that are left of the current wave to the end of the rollout, with those that depend on them.
func (r *Run) postpone(held []*task) {
	first, last := r.order.Postpone(r.counted, held)
	for _, t := range last {
		t.isCanary = false
	}
	r.counted = append(first, last...)
	r.current.To -= len(held)
	for place, t := range r.counted {
		t.place = place
	}
}

// permit is the [deploy.Permit] of a node. It decides on readings that are newer than the node's lock, so of two deploys that begin
// on two replicas at once, at least one sees the other.
func (r *Run) permit(ctx context.Context, t *task, isLocked bool) (refusal string) {
	name := t.job.Node.Name
	wanted := r.ledger.recentReadings(name, changing)
	if isLocked {
		wanted.since = time.Now()
	}
	for t.noRoom == "" {
		ended, began := r.ledger.nextEnd(), time.Now()
		obstacles, risk := r.askForChange(ctx, t, wanted, isLocked)
		// If both deploys have their locks, each would wait for the other. The node with the later name gives way.
		givesWay := isLocked && slices.ContainsFunc(obstacles.Busy(), func(other string) bool { return other < name })
		switch {
		case ctx.Err() != nil:
			return "the run was interrupted"
		case obstacles == nil && risk == nil:
			t.endWait()
			if isLocked && !r.ledger.inRollback {
				r.warn(name, r.ledger.blindSpots(name)...)
			}
			return ""
		case (obstacles.AwaitsUs() || (risk != nil && risk.MayPass)) && !r.lockstep():
			select {
			case <-ended:
			case <-ctx.Done():
			}
			if why := r.stopReason(ctx); why != "" && !t.isRepair { // the node that has ended may have broken a stop rule
				return why
			}
			wanted.since = time.Now()
		case risk != nil:
			t.isSpared = true
			return risk.String()
		case !givesWay && r.awaitsOtherDeploy(t, obstacles):
			wait.For(ctx, busyInterval)
			wanted.since = time.Now()
		case wanted.sparesSilent: // nobody gives up on old readings
			wanted = freshness{since: began}
		default:
			t.hold = &rollout.Hold{Obstacles: obstacles}
			return obstacles.String()
		}
	}
	return t.noRoom
}

func (r *Run) warn(node string, texts ...string) {
	for _, text := range texts {
		r.fleet.emit(report.Record{Progress: &report.Progress{Time: time.Now(), Node: node, Phase: report.Wait, Text: text, Warning: true}})
	}
}

// admitBatch gives room to all nodes of a lockstep that are about to change their hosts, or to none. It comes after their copies.
func (r *Run) admitBatch(ctx context.Context, going []*barriers) {
	var batch []*task
	for _, b := range going {
		if b.Record.End() == nil && b.Record.Plan().NeedsRoom() {
			batch = append(batch, b.task)
		}
	}
	l, names := r.ledger, nodeNames(batch)
	for len(batch) > 0 && r.stopReason(ctx) == "" {
		var refusal string
		var obstacles rollout.Obstacles
		l.decide(ctx, names, changing, freshness{since: time.Now()}, func(all []rollout.Replica) {
			refusal = l.budget.RefuseBatch(names, all)
			obstacles = l.budget.BatchObstacles(names, all)
			for _, name := range names {
				if rep := l.byName[name]; rep != nil && refusal == "" {
					rep.progress = changing
				}
			}
		})
		if refusal == "" || !r.awaitsOtherDeploy(batch[0], obstacles) {
			for _, t := range batch {
				t.noRoom = refusal
				if refusal != "" {
					r.explainHold(t, obstacles, batch)
				}
				t.endWait()
			}
			return
		}
		wait.For(ctx, busyInterval)
	}
}

// beginsChanges reports whether a lockstep that goes from one phase to the next has just made its copies.
func beginsChanges(passed, next job.Phase) bool {
	return passed.Rank <= job.Recheck.Rank && next.Rank > job.Recheck.Rank
}
