package guests

import "time"

// Limits are the times of a wait for containers and guests.
type Limits struct {
	// Patience is how long they get to start.
	Patience time.Duration
	// Settle is how long one must keep the same start, and AfterCrash the same for one that has crashed since the restart.
	Settle, AfterCrash time.Duration
}

// Longest is the time of a wait for one that starts at the last moment.
func (l Limits) Longest() time.Duration { return l.Patience + max(l.Settle, l.AfterCrash) }

// Hurried returns the limits after an interrupt. Containers keep their time to start, but nobody waits out a long settle time.
func (l Limits) Hurried() Limits {
	const longest = 10 * time.Second
	return Limits{Patience: l.Patience, Settle: min(l.Settle, longest), AfterCrash: min(l.AfterCrash, longest)}
}

// Wait compares the lists of one wait. A container or guest is back when it shows the same start at two looks that are
// far enough apart, because a single look may catch it in a crash loop.
type Wait struct {
	Limits
	// Before is the inventory before the restart. A start that it has too needs no more proof.
	Before *Inventory
	// sightings has the last start that was seen of each scope.
	sightings map[string]sighting
	// previous is the time of the last look.
	previous time.Duration
}

type sighting struct {
	start string
	// since is the first look that has shown this start.
	since time.Duration
	// followsAnother says that the wait has seen an earlier start, and isInTime that its patience had not ended at the look before.
	followsAnother, isInTime bool
}

// Add takes a list from this time after the beginning of the wait, and marks in it which starts have lasted.
func (w *Wait) Add(inv *Inventory, at time.Duration) {
	if inv == nil {
		return
	}
	if w.sightings == nil {
		w.sightings = map[string]sighting{}
	}
	inv.proofs = map[string]proof{}
	for scope, start := range inv.runs {
		seen, wasSeen := w.sightings[scope]
		if !wasSeen || seen.start != start {
			seen = sighting{start: start, since: at, followsAnother: wasSeen, isInTime: w.previous < w.Patience}
			w.sightings[scope] = seen
		}
		needed := w.Settle
		switch {
		case w.Before != nil && w.Before.runs[scope] == start:
			needed = 0
		case seen.followsAnother || inv.docker[scope].restarts > 0:
			needed = w.AfterCrash
		}
		inv.proofs[scope] = proof{left: seen.since + needed - at, isInTime: seen.isInTime}
	}
	w.previous = at
}

// proof says how far a start has lasted.
type proof struct {
	// left is how much longer it must last, if that is positive.
	left time.Duration
	// isInTime says that the start has come within the wait's patience.
	isInTime bool
}

// Settling returns the time until the next of these can count as back. It is 0 if none of them has started in time.
func (inv *Inventory) Settling(awaited []Guest) (soonest time.Duration) {
	if inv == nil {
		return 0
	}
	for _, e := range engines {
		all := inv.roster(e)
		for _, c := range all.running {
			p := inv.proofs[c.Scope]
			isSooner := p.isInTime && p.left > 0 && (soonest == 0 || p.left < soonest)
			if isSooner && all.mayBeOneOf(c, e.own(awaited)) {
				soonest = p.left
			}
		}
	}
	return soonest
}
