package restarts

import (
	"errors"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Request is what the deployer knows beside the host's notes.
type Request struct {
	// Stale are further services to restart, unless they have restarted since they were seen.
	Stale host.Stale
	// SecondStarts are units that the switch could not start ahead of these restarts.
	SecondStarts []string
	// OwnService runs this deploy, and is never restarted.
	OwnService string
	// Failed are the units that had failed when the host was last seen.
	Failed []string
	// Steady says that an activation has just found all services steady, and none failed.
	Steady bool
	// Unanswered are the [Plan.Seen] of the tries that have lost their connection.
	Unanswered Units
}

// Units are those that the host must describe beside the ones in its notes.
func (r Request) Units() []string {
	stale := lists.Map(r.Stale, func(in host.Input) string { return in.Unit })
	return lists.Union(stale, r.SecondStarts, r.Unanswered.Names())
}

// Plan is all that the host is told, so that it needs no connection from the first restart on.
type Plan struct {
	// Due are the units that we restart, start or wait for. Dependents are the wanted ones that go down or come up with them.
	Due, Dependents Units
	// Guarded are the due units in the order in which the guard restarts them after its rollback.
	Guarded []string
	// First is the round of restarts. Second follows it with the second starts, and the units that are ordered after those.
	First, Second Round
	// StartIfInactive are all of Due and Dependents in their order. Of these, the host starts those that are inactive after the
	// rounds, and those in StartAnyway.
	StartIfInactive, StartAnyway []string
	// FailedBefore are the failed units that are not our doing. The host keeps them for the next try.
	FailedBefore []string
	// AwaitsServices is false if an activation has restarted all that was due, and has waited for it.
	AwaitsServices bool

	change change
	// earlier are the units that a try has restarted whose answer was lost, as they were before that.
	earlier Units
	// These are for [Plan.Outcome]; see [verdict.Renewed].
	absent, stopped, busy, own, broken []string
}

// Round restarts units with one command, in order. systemd restarts their dependents itself, once and in the right order.
type Round struct {
	// Reset are those whose failure is cleared first, because tries with a bad secret may have used up the starts that systemd allows.
	Reset   []string
	Restart []string
}

// Decide plans the restarts. It fails if the host has left out a unit that is concerned.
func Decide(f Facts, r Request) (Plan, error) {
	c := newChange(f, r)
	if unknown := c.concerned().in(""); len(unknown) > 0 {
		return Plan{}, errors.New("the host has not described " + strings.Join(unknown.Names(), ", "))
	}
	p := Plan{change: c}
	p.absent = c.describe(lists.Union(c.users)).in(Absent).Names()
	p.Due, p.stopped = c.findDue()
	p.busy = p.spare(c.isRunningTimerJob)
	p.own = p.spare(func(u Unit) bool { return c.takesDown(u, r.OwnService) })
	p.Dependents = c.wantedDependents(p.Due)
	p.order(r.SecondStarts)

	p.FailedBefore = r.Failed
	if f.HasFailedBefore { // A unit that has been repaired once has no old failure any more.
		p.broken = lists.Without(r.Failed, f.FailedBefore)
		p.FailedBefore = lists.Without(r.Failed, p.broken)
	}
	p.earlier = c.restartedSince(r.Unanswered).without(p.All().Names())

	hasWork := len(p.Due)+len(p.earlier)+len(c.barred)+len(c.Waiting) > 0
	isInMotion := len(c.concerned().in(Restarting, Activating)) > 0
	p.AwaitsServices = !r.Steady || hasWork || isInMotion
	return p, nil
}

// All returns the due units and their dependents. The host notes them for later tries.
func (p Plan) All() Units { return slices.Concat(p.Due, p.Dependents) }

// Seen returns the same units as the host has shown them, for [Request.Unanswered].
func (p Plan) Seen() Units { return p.change.describe(p.All().Names()) }

// Followed are the units whose dependents the host must describe right after the restarts.
func (p Plan) Followed() []string {
	if !p.change.mayHaveCasualties() {
		return nil
	}
	return p.change.users
}

// Reported are the units whose states the host must print when services are steady again.
func (p Plan) Reported() []string { return slices.Concat(p.earlier, p.All()).Names() }

// spare takes some units out of the due ones, and returns their names.
func (p *Plan) spare(isSpared func(Unit) bool) []string {
	spared := Units(lists.Filter(p.Due, isSpared)).Names()
	p.Due = p.Due.without(spared)
	return spared
}

func (c change) isRunningTimerJob(u Unit) bool {
	properties := c.Properties[u.Name]
	return u.is(Active, Activating) && properties.IsTimerJob() && properties["SubState"] != "exited"
}

// takesDown reports whether the restart of a unit would end a service.
func (c change) takesDown(u Unit, service string) bool {
	if service == "" || !u.is(running...) {
		return false
	}
	return u.Name == service || slices.Contains(c.dependents([]string{u.Name}, running...).Names(), service)
}

// restartedSince returns the units that have another run by now, each once.
func (c change) restartedSince(seen Units) (restarted Units) {
	for _, u := range seen {
		if c.States[u.Name].Run != u.Run && !slices.Contains(restarted.Names(), u.Name) {
			restarted = append(restarted, u)
		}
	}
	return restarted
}

// order puts the due units in rounds.
func (p *Plan) order(secondStarts []string) {
	g, all := p.change.Graph, p.All().Names()
	p.Guarded = g.inStartOrder(p.Due.Names())
	p.StartIfInactive = g.inStartOrder(all)
	p.StartAnyway = p.Dependents.in(Skipped).Names()

	seconds := lists.Intersect(secondStarts, all)
	others := p.Due.without(seconds)
	restarted := others.in(runningOr(Deactivating, Failed, Skipped, Done, Ended)...).Names()
	sorted := lists.Intersect(g.inStartOrder(append(lists.Without(all, seconds), seconds...)), slices.Concat(restarted, seconds))
	split := slices.IndexFunc(sorted, func(name string) bool { return slices.Contains(seconds, name) })
	if split < 0 {
		split = len(sorted)
	}
	p.First = Round{Reset: others.in(Failed).Names(), Restart: lists.Intersect(p.StartIfInactive, sorted[:split])}
	p.Second = Round{Reset: seconds, Restart: lists.Intersect(p.StartIfInactive, sorted[split:])}
}
