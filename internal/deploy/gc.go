package deploy

import (
	"context"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/collect"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/generations"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
)

// GCOptions are those of the verb gc.
type GCOptions struct {
	// Preview measures, and deletes nothing.
	Preview bool
	// Agreed, if not nil, is the preview that the operator has confirmed, by node. No other generation is deleted.
	Agreed map[string]report.Collected
	// Parallel is how many hosts work at once, and Limit bounds a collection.
	Parallel int
	Limit    time.Duration
}

// PrepareGC has the probe read the generations and the boot partition.
func (w Visit) PrepareGC() { w.entry.system = probe.ObserveAll("", probe.WithBootLayout()) }

// GC deletes old generations and collects garbage on a host that was entered.
func (w Visit) GC(ctx context.Context, o GCOptions) report.Collected {
	r := report.Collected{Node: w.job.Node.Name, Preview: o.Preview}
	w.contain(func() {
		if !w.needsRootOnNixOS("gc needs root, but") {
			return
		}
		c := w.Record.Plan().Collection()
		if !w.Record.Add(record.Foregone{Decision: c.End}) {
			return
		}
		if o.Agreed != nil {
			c.Generations = slices.DeleteFunc(c.Generations, func(n int) bool { return !slices.Contains(o.Agreed[r.Node].Freed.Generations, n) })
		}
		w.Record.Add(record.Note(c.Note()))
		g := collection{Visit: w, Collection: c, on: collect.Collector{Host: w.Session, Limit: o.Limit}, result: &r}
		if g.run(ctx) {
			measured := r.BootAvailable
			if o.Preview {
				measured = nil
			}
			w.Record.Add(record.Note(c.Shortage(measured).Note()))
			w.Record.Add(record.Foregone{Decision: c.Blocked})
		}
	})
	r.Notes = slices.Concat(w.Record.Notes().Whole(), w.Log.Warnings)
	r.Verdict, r.Reason = w.wholeOutcome()
	return r
}

// collection is the verb gc on one host. Each of its methods reports whether the next one may follow.
type collection struct {
	Visit
	generations.Collection
	on     collect.Collector
	result *report.Collected
}

func (g collection) run(ctx context.Context) bool {
	g.noteBootRoom(g.Record.Plan().Host)
	if g.result.Preview {
		return g.measure(ctx) && g.measureSpare(ctx)
	}
	if !g.collect(ctx) { // first, because a full disk has no room for a new boot menu
		return false
	}
	if g.RewritesMenu() {
		return g.delete(ctx) && g.collect(ctx) && g.measureSpare(ctx)
	}
	return g.measureSpare(ctx)
}

// count adds a part to the result.
func (g collection) count(ctx context.Context, into **report.Freed, generations []int, sizes collect.Sizes, err error) bool {
	if !g.Record.Add(record.CleanedUp{Failure: g.Fail(ctx, err), Preview: g.result.Preview}) {
		return false
	}
	if *into == nil {
		*into = &report.Freed{}
	}
	freed := *into
	freed.Generations = append(freed.Generations, generations...)
	freed.StoreBytes += sizes.Store
	g.result.StoreAvailable = sizes.Available
	return true
}

func (g collection) noteBootRoom(h host.Host) {
	if boot, known := h.BootLayout.Main(); known && !boot.WithStore {
		g.result.BootAvailable = &boot.Free
	}
}

// bootBytes predicts how much room a new menu without these generations frees.
func (g collection) bootBytes(numbers []int) int64 {
	before := g.Record.Plan().Host.BootLayout
	return before.DeleteGenerations(g.Default, numbers).After.FreedSince(before)
}

func (g collection) measure(ctx context.Context) bool {
	g.Log.Meter(report.Tidy, "looking for garbage")
	sizes, err := g.on.MeasureGarbage(ctx)
	if !g.count(ctx, &g.result.Freed, nil, sizes, err) {
		return false
	}
	if g.RewritesMenu() {
		g.result.Freed.BootBytes = g.bootBytes(g.Collection.Generations)
	}
	g.result.Freed.StaleEntries = g.Stale
	return g.measureGenerations(ctx, &g.result.Freed, g.Collection.Generations)
}

func (g collection) measureSpare(ctx context.Context) bool {
	goesOn := g.measureGenerations(ctx, &g.result.Spare, g.Spare)
	if g.result.Spare != nil {
		g.result.Spare.BootBytes = max(0, g.bootBytes(g.Spare)-g.result.Freed.BootBytes)
	}
	return goesOn
}

func (g collection) measureGenerations(ctx context.Context, into **report.Freed, numbers []int) bool {
	if len(numbers) == 0 {
		return true
	}
	sizes, err := g.on.MeasureGenerations(ctx, numbers)
	return g.count(ctx, into, numbers, sizes, err)
}

func (g collection) collect(ctx context.Context) bool {
	g.Log.Meter(report.Tidy, "collecting garbage")
	sizes, err := g.on.Collect(ctx)
	return g.count(ctx, &g.result.Freed, nil, sizes, err)
}

// delete has the host's lock only for this short part, so that a long collection holds up no rollback. Like a deploy, it can't
// take the lock if another deploy has come since the probe.
func (g collection) delete(ctx context.Context) bool {
	p, numbers := g.Record.Plan(), g.Collection.Generations
	g.Log.Meter(report.Tidy, "deleting old generations and boot entries")
	g.lock.arm(ctx)
	patient := context.WithoutCancel(ctx) // the host goes on anyway
	run := g.system.DeleteGenerations(patient, p.Host, g.Default, numbers)
	g.lock.stop()
	g.lock.renewing.Wait()
	if run.Seen && !run.Switch.StillRunning { // otherwise the boot loader may still run, so the lock ends by itself
		g.Visit.Note("could not release the host's lock, so the next deploy may wait a minute for it", g.lock.call(patient, "releasing the host", "release_hold"))
	}
	if !g.Record.Add(record.Deleted{Run: run}) {
		return false
	}
	g.result.Freed.Generations, g.result.Freed.StaleEntries = numbers, g.Stale
	return g.Record.Add(record.CleanedUp{Failure: g.Fail(patient, g.checkDeleted(patient)), Deleted: true})
}

// checkDeleted asks the host whether the generations are gone, and whether it still boots what it did.
func (g collection) checkDeleted(ctx context.Context) error {
	now, err := g.Session.Reread(ctx, session.Reading(probe.ObserveAll("", probe.WithBootLayout())))
	if err != nil {
		return err
	}
	g.noteBootRoom(now)
	g.result.Freed.BootBytes = now.BootLayout.FreedSince(g.Record.Plan().Host.BootLayout)
	return g.Verify(now.BootEntry, now.Generations)
}
