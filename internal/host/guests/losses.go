package guests

import (
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Reading is what one answer of a host says about its containers and guests.
type Reading struct {
	// Before is the inventory before a switch or our restarts. The host prints it only if one of its starts has ended.
	// Now is nil unless there is a Before or the host remembers something, or it was asked for the list.
	Before, Now *Inventory
	// IsUnread says that the host has stopped answering while some were still awaited.
	IsUnread bool
	// Record is nil unless an earlier deploy has lost some.
	Record *Record
	// Notes are those of restarts whose losses no deployer has recorded yet.
	Notes Notes
}

// Remembers reports whether the host has a record or notes, whose meaning depends on a present list.
func (r Reading) Remembers() bool { return r.Record != nil || len(r.Notes) > 0 }

// Stopped returns those that ran before and aren't back, if a restart can be the cause. The deploy answers for the lost ones.
// The others weren't meant to stay.
func (r Reading) Stopped() (lost, others []Guest) {
	if r.Before == nil || r.Now == nil {
		return nil, nil
	}
	for _, e := range engines {
		if !r.hasRestarted(e.service) || !r.Now.installed[e.service] {
			continue
		}
		before, now := r.Before.roster(e), r.Now.roster(e)
		for _, c := range before.running {
			c = r.Before.lastSeen(c, before, now)
			switch {
			case now.isBack(c.Guest):
			case r.wasMeantToStay(e, c, now) && !r.Before.hadLoop(c):
				lost = append(lost, c.Guest)
			case now.runs(c.Guest):
			case e == podman && r.Before.podmanSpares: // the restart isn't the cause
			default:
				others = append(others, c.Guest)
			}
		}
	}
	for _, failed := range r.failedInCompose() {
		others = slices.DeleteFunc(others, failed.hasNameOf)
		lost = append(lost, failed)
	}
	return lost, others
}

// hasRestarted reports whether a unit that ran has stopped since, even if it runs again.
func (r Reading) hasRestarted(unit string) bool {
	start, ran := r.Before.runs[unit]
	return ran && start != r.Now.runs[unit]
}

// RestartedServices names those about which the host should say whether they run compose.
func (r Reading) RestartedServices() []string {
	if r.Before == nil || r.Now == nil {
		return nil
	}
	return lists.Filter(slices.Sorted(maps.Keys(r.Before.runs)), func(unit string) bool {
		return strings.HasSuffix(unit, ".service") && r.hasRestarted(unit)
	})
}

// lastSeen returns the newest description of a container that ran in this inventory, with all that a [Record] needs.
func (inv *Inventory) lastSeen(c container, before, now roster) container {
	if later, isKept := now.kept[c.Scope]; isKept {
		c = later
	}
	c.Running = len(before.running)
	if docker.scope.MatchString(c.Scope) {
		c.Root = inv.dockerRoot
	}
	if unit := serviceOf(c.Guest); inv.runs[unit] != "" {
		c.Unit = unit
	}
	return c
}

// hadLoop reports whether a container was already in a crash loop at the time of this inventory.
func (inv *Inventory) hadLoop(c container) bool {
	then := inv.docker[c.Scope]
	then.Scope = c.Scope
	return inv.isLooping(then)
}

// wasMeantToStay reports whether nothing but the restart of its engine explains why a container is down.
func (r Reading) wasMeantToStay(e engine, c container, now roster) bool {
	_, isKept := now.kept[c.Scope]
	isRemoved := !isKept && r.Now.wouldList(c.Guest, now)
	switch {
	case isRemoved || c.isThrowaway:
		return c.Unit != "" && r.Now.lacksItsService(c.Guest)
	case e == docker && r.Before.liveRestore:
		// A daemon without that setting stops what the old one has left running, and marks it as stopped by a client.
		return !r.Now.liveRestore
	}
	return !c.wasStoppedByClient
}

// serviceOf names the unit with which NixOS's oci-containers runs a container.
func serviceOf(g Guest) string { return g.Engine() + "-" + g.Name + ".service" }

// lacksItsService reports whether the system starts such a unit at boot, and it is down. A container that ends well when its engine
// stops leaves it inactive, and systemd sees no reason to start it again.
func (inv *Inventory) lacksItsService(g Guest) bool {
	return inv.installed[serviceOf(g)] && inv.runs[serviceOf(g)] == ""
}

// wouldList reports whether the engine's files have a container unless it was removed. With another data-root, Docker has only
// lost sight of it.
func (inv *Inventory) wouldList(g Guest, r roster) bool {
	return r.kept != nil && (g.Root == "" || g.Root == inv.dockerRoot)
}

// failedInCompose returns the containers that compose has just created, and that have failed or not yet stayed up in the place of running ones.
func (r Reading) failedInCompose() (failed []Guest) {
	before, now := r.Before.roster(docker), r.Now.roster(docker)
	if before.kept == nil || !r.mayHaveComposed() {
		return nil
	}
	for _, scope := range slices.Sorted(maps.Keys(now.kept)) {
		c := r.Before.lastSeen(now.kept[scope], before, now)
		c.Root = r.Now.dockerRoot
		_, isOld := before.kept[scope]
		isInDoubt := (c.exitCode != 0 || now.runs(c.Guest)) && !now.isBack(c.Guest)
		hasFailed := isInDoubt && !c.isThrowaway && !c.wasStoppedByClient
		isReplacement := len(now.steady) < len(before.running) || slices.ContainsFunc(before.running, func(old container) bool { return c.hasNameOf(old.Guest) })
		if c.isOfCompose && !isOld && hasFailed && isReplacement {
			failed = append(failed, c.Guest)
		}
	}
	return failed
}

// mayHaveComposed tells the work of a deploy from a job of CI that uses compose on the same host. A restarted service counts until
// the host has said that it doesn't run compose.
func (r Reading) mayHaveComposed() bool {
	return slices.ContainsFunc(r.RestartedServices(), func(service string) bool {
		runsCompose, isKnown := r.Now.runsCompose[service]
		return service == docker.service || runsCompose || !isKnown
	})
}

// StoppingServices returns those of these units whose stop leaves containers or guests down, unless those start by themselves.
func StoppingServices(units []string) []string {
	return lists.Intersect(units, lists.Map(engines, func(e engine) string { return e.service }))
}

// StoppedBy returns those that stop with these services. endsLiveRestore says that the new system turns off that setting of Docker.
func (inv *Inventory) StoppedBy(services []string, endsLiveRestore bool) (stopped []Guest) {
	if inv == nil {
		return nil
	}
	for _, e := range engines {
		restoresLive := e == docker && inv.liveRestore && !endsLiveRestore
		startsThemAgain := e == podman && inv.podmanSpares
		if slices.Contains(services, e.service) && !restoresLive && !startsThemAgain {
			stopped = append(stopped, lists.Map(inv.roster(e).running, func(c container) Guest { return c.Guest })...)
		}
	}
	return stopped
}
