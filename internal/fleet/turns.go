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
	// readingAge is how old the readings may be on which a turn begins. The first change needs new ones.
	readingAge = 5 * time.Second
	// busyInterval is the time between two readings of a replica that another deploy is changing.
	busyInterval = 2 * time.Second
)

// turn is what a node knows about its room in the limits. It has no lock: the scheduler owns it until the node's turn begins, and
// the node's goroutine from then on. In lockstep, the group's goroutine also uses it while the nodes wait at a barrier.
type turn struct {
	// noRoom says why it must not change its host; empty if that isn't decided.
	noRoom string
	// isPostponed says that it has let the later waves go first.
	isPostponed bool
	// waitsSince is when it began to wait for another deploy, and waitsFor is what it has last said about that.
	waitsSince time.Time
	waitsFor   string
}

// endWait gives the next wait for another deploy its whole time.
func (t *turn) endWait() { t.waitsSince, t.waitsFor = time.Time{}, "" }

func recentReadings() freshness {
	return freshness{since: time.Now().Add(-readingAge), sparesSilent: true}
}

// nextWithRoom waits for the first of the nodes that may begin. If none ever can, it returns the first with [turn.noRoom] set, or
// nil if later waves should go first.
func (r *Run) nextWithRoom(ctx context.Context, waiting []*task) *task {
	for {
		isIdle, began := r.isIdle(), time.Now()
		next, held := r.firstWithRoom(ctx, waiting, recentReadings())
		if next == nil && isIdle { // nobody gives up on old readings
			next, held = r.firstWithRoom(ctx, waiting, freshness{since: began})
		}
		if next != nil {
			next.endWait()
			return next
		}
		var readAgain <-chan time.Time
		for _, t := range waiting {
			if r.awaitsOtherDeploy(t, held[t]) {
				readAgain = time.After(busyInterval)
			}
		}
		if isIdle && readAgain == nil {
			return r.giveUp(waiting, held)
		}
		select {
		case <-r.oneEnded:
		case <-readAgain:
		}
	}
}

// giveUp is [Run.nextWithRoom] for nodes to which nothing in their wave can give room. The first one is ready, because no node is
// under way.
func (r *Run) giveUp(waiting []*task, held map[*task]rollout.Obstacles) *task {
	mayGoFirst := func(later *task) bool { return !later.isPostponed && !later.awaitsAny(waiting) }
	if slices.ContainsFunc(r.counted[r.current.To:], mayGoFirst) {
		return nil
	}
	for t, obstacles := range held {
		t.noRoom = obstacles.String()
	}
	return waiting[0]
}

// firstWithRoom returns the first node that is ready and has room or needs none. Without one, it says what is in the way of each.
func (r *Run) firstWithRoom(ctx context.Context, waiting []*task, wanted freshness) (*task, map[*task]rollout.Obstacles) {
	if r.fleet.Rollback != nil {
		waiting = r.ledger.brokenFirst(ctx, waiting)
	}
	held := map[*task]rollout.Obstacles{}
	for i, t := range waiting {
		name := t.job.Node.Name
		if !r.ready(t) {
			continue
		}
		if r.ledger.byName[name] == nil || t.foregone != nil || t.noRoom != "" || r.heldBack(ctx, t) != "" {
			return t, nil
		}
		if i >= probesAhead && r.ledger.ownObstacles(name, starting) != nil {
			continue // each probe would keep a connection open until the turn
		}
		if !r.needsRoom(t) {
			return t, nil
		}
		if held[t] = r.ledger.ask(ctx, name, starting, wanted, true); held[t] == nil || ctx.Err() != nil {
			return t, nil
		}
	}
	return nil, held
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
	var first, last []*task
	for _, t := range r.counted {
		if slices.Contains(held, t) || t.awaitsAny(held) {
			t.isPostponed, t.isCanary = true, false
			last = append(last, t)
		} else {
			first = append(first, t)
		}
	}
	r.counted = append(first, last...)
	r.current.To -= len(held)
	for place, t := range r.counted {
		t.place = place
	}
}

func (t *task) awaitsAny(others []*task) bool {
	return slices.ContainsFunc(t.awaits, func(awaited *task) bool { return slices.Contains(others, awaited) })
}

// permit is the [deploy.Permit] of a node. It decides on readings that are newer than the node's lock, so of two deploys that begin
// on two replicas at once, at least one sees the other.
func (r *Run) permit(ctx context.Context, t *task, isLocked bool) (refusal string) {
	name, wanted := t.job.Node.Name, recentReadings()
	if isLocked {
		wanted.since = time.Now()
	}
	for t.noRoom == "" {
		ended, began := r.ledger.nextEnd(), time.Now()
		obstacles := r.ledger.ask(ctx, name, changing, wanted, isLocked)
		// If both deploys have their locks, each would wait for the other. The node with the later name gives way.
		givesWay := isLocked && slices.ContainsFunc(obstacles.Busy(), func(other string) bool { return other < name })
		switch {
		case ctx.Err() != nil:
			return "the run was interrupted"
		case obstacles == nil:
			t.endWait()
			if isLocked {
				r.warnOfBlindSpots(name)
			}
			return ""
		case obstacles.AwaitsUs() && !r.lockstep():
			select {
			case <-ended:
			case <-ctx.Done():
			}
			if why := r.stopReason(ctx); why != "" && !t.isRepair { // the node that has ended may have broken a stop rule
				return why
			}
			wanted.since = time.Now()
		case !givesWay && r.awaitsOtherDeploy(t, obstacles):
			wait.For(ctx, busyInterval)
			wanted.since = time.Now()
		case wanted.sparesSilent: // nobody gives up on old readings
			wanted = freshness{since: began}
		default:
			return obstacles.String()
		}
	}
	return t.noRoom
}

func (r *Run) warnOfBlindSpots(node string) {
	for _, text := range r.ledger.blindSpots(node) {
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
			for i, replica := range all {
				all[i].Changing = slices.Contains(names, replica.Name)
				if all[i].Changing && refusal == "" {
					l.byName[replica.Name].progress = changing
				}
			}
			for _, name := range names {
				obstacles = append(obstacles, l.budget.Obstacles(name, all)...)
			}
		})
		if refusal == "" || !r.awaitsOtherDeploy(batch[0], obstacles) {
			for _, t := range batch {
				t.noRoom = refusal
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
