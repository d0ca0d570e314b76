package verdict

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// running reports whether the unit runs or is about to.
func running(u host.Unit) bool {
	return u.Queued || u.Active != "inactive" && u.Active != "failed" && u.Active != "deactivating"
}

// idle reports whether the unit should run and doesn't. Failed units are counted elsewhere.
func idle(u host.Unit) bool {
	if strings.HasPrefix(u.Name, trialUnits) {
		return false
	}
	mayRest := u.Triggered || u.Skipped || u.Done || isRefusedSocket(u)
	isRemoved := u.Load == "not-found" || u.Load == "masked"
	return u.Active == "inactive" && !u.Queued && !mayRest && !isRemoved
}

// isRefusedSocket reports whether a socket of systemd's own can't start because its service runs; see socket_start in systemd's
// socket.c. Updates add such sockets to services that work without them. An application's socket may be its only way in.
func isRefusedSocket(u host.Unit) bool {
	isDown := u.Load == "loaded" && u.Active == "inactive" && !u.Queued && !u.Skipped
	return strings.HasPrefix(u.Name, "systemd-") && isDown && u.ServiceRuns && len(u.WantedBy) > 0
}

// bootTarget wants the services of a system. A switch starts only active targets, so it starts no new service while this one
// waits for the boot, or after a unit that it requires has taken it down.
const bootTarget = "multi-user.target"

// missing names the units that don't run although a running unit or bootTarget wants them.
// Only the wishes of units count for which counts is true.
func missing(us host.Units, counts func(wantedBy string) bool) []string {
	all := us.ByName()
	wants := func(by string) bool { return counts(by) && (running(all[by]) || by == bootTarget) }
	return us.Names(func(u host.Unit) bool { return idle(u) && slices.ContainsFunc(u.WantedBy, wants) })
}

// notDevice leaves out devices: they want their units only once, when they appear.
func notDevice(unit string) bool { return !strings.HasSuffix(unit, ".device") }

// isTarget leaves only targets: every switch and every boot starts them, with all that they want.
// A service starts what it wants only when it starts itself, which may have been long ago.
func isTarget(unit string) bool { return strings.HasSuffix(unit, ".target") }

func unreloaded(us host.Units) []string {
	return us.Names(func(u host.Unit) bool { return u.ReloadFailed })
}

// Damage names the units that stopped working in an activation without failing.
type Damage struct {
	// Stopped and Unstarted are wanted and don't run. Stopped units ran before the activation.
	Stopped, Unstarted []string
	// Unreloaded units are active, but their reload has failed.
	Unreloaded []string
	// Refused units run an nginx that has refused a reload, although systemd has seen no failure.
	Refused []string
	// Ended units had a process before the activation, were restarted, and ended by themselves.
	Ended []string
	// Deaf sockets are active and don't listen on their present addresses.
	Deaf []string
	// Waiting units have not begun to start, because the boot has not finished.
	Waiting []string
	// Booting are such units of a boot that the deploy has not asked for, or that waited before it. They are no damage.
	Booting []string
	// Before are units that were down, or had failed to reload, before the activation already.
	Before []string
}

// Compare finds what happened to units between two probes of a host.
func Compare(before, after host.Units) Damage {
	var d Damage
	earlier := before.ByName()
	old, started := lists.Set(missing(before, notDevice)), lists.Set(missing(after, isTarget))
	for _, name := range missing(after, notDevice) {
		was, known := earlier[name]
		switch {
		case old[name]:
			d.Before = append(d.Before, name)
		case known && running(was):
			d.Stopped = append(d.Stopped, name)
		case started[name]:
			d.Unstarted = append(d.Unstarted, name)
		}
	}
	d.Before = append(d.Before, lists.Intersect(unreloaded(after), unreloaded(before))...)
	d.Unreloaded = lists.Without(unreloaded(after), unreloaded(before))
	d.Ended = after.Names(func(u host.Unit) bool {
		was := earlier[u.Name]
		exitedCleanly := !running(u) && u.Active != "failed" && u.Done
		isRestartedDaemon := !u.Triggered && was.Busy && was.Run != u.Run
		return exitedCleanly && isRestartedDaemon
	})
	if queue := waiting(after); slices.Contains(queue, bootTarget) {
		d.Booting = queue
	}
	return d
}

// CompareBoot is [Compare] across a reboot. Only then is a job in the queue damage: a deploy can be part of a boot that it didn't ask for.
func CompareBoot(before, after host.Units) Damage {
	d, earlier := Compare(before, after), before.ByName()
	d.Waiting = lists.Filter(waiting(after), func(name string) bool { return earlier[name].Active != "inactive" })
	d.Booting = lists.Without(d.Booting, d.Waiting)
	return d
}

// waiting names the services of a boot that are still in the queue, and the target that waits for most of them. A long job that
// a timer has begun is none of these.
func waiting(us host.Units) []string {
	return us.Names(func(u host.Unit) bool {
		isBootService := strings.HasSuffix(u.Name, ".service") && slices.ContainsFunc(u.WantedBy, isTarget)
		return u.Queued && u.Active == "inactive" && (isBootService || u.Name == bootTarget)
	})
}

// DamageOf finds what happened to a host's units since the activation began, if both were read.
func DamageOf(h host.Host) Damage {
	if !h.Compared {
		return Damage{}
	}
	compare := Compare
	if h.AcrossBoot {
		compare = CompareBoot
	}
	damage := compare(h.Units.Before(), h.Units)
	damage.Deaf = h.Units.Names(func(u host.Unit) bool { return u.Deaf })
	damage.Refused = RefusedReloads(h)
	return damage
}

// without leaves out units whose state does not count.
func (d Damage) without(ignored func(string) bool) Damage {
	counts := func(name string) bool { return !ignored(name) }
	return Damage{
		Stopped: lists.Filter(d.Stopped, counts), Unstarted: lists.Filter(d.Unstarted, counts), Unreloaded: lists.Filter(d.Unreloaded, counts),
		Ended: lists.Filter(d.Ended, counts), Deaf: lists.Filter(d.Deaf, counts), Waiting: lists.Filter(d.Waiting, counts),
		Booting: lists.Filter(d.Booting, counts), Before: lists.Filter(d.Before, counts), Refused: lists.Filter(d.Refused, counts),
	}
}

// Unbooted comes before the units of [Damage.Waiting] and [Damage.Booting].
const Unbooted = "the boot has not finished; still waiting: "

// Units names the damaged units, without those that only wait for the boot.
func (d Damage) Units() []string {
	return slices.Concat(d.Stopped, d.Unstarted, d.Unreloaded, d.Refused, d.Ended, d.Deaf)
}

// Reasons says it in words that stay true after a rollback.
func (d Damage) Reasons() []string {
	all := nonEmpty(
		named("was running, but went down: ", d.Stopped),
		named("did not start: ", d.Unstarted),
		named(Unbooted, d.Waiting),
		named("could not be reloaded: ", d.Unreloaded),
		named("refused its reload, and needs a restart to use new settings: ", d.Refused),
		named("was running, but exited after its restart: ", d.Ended),
		named("does not listen on its new addresses until it and its service are restarted: ", d.Deaf),
	)
	if slices.Contains(d.Unreloaded, "firewall.service") { // NixOS's iptables script then removes all its rules; see firewall-iptables.nix
		all = append(all, "that may have left the host without a firewall")
	}
	return all
}
