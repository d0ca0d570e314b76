// Package oracle judges what has become of a service's orders. It has no code of the program, and does no I/O.
package oracle

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/tests/soak/data/history"
)

// Place is a folder, and the major version that opens it.
type Place struct {
	Folder string
	Major  int
}

func (p Place) String() string { return fmt.Sprintf("version %d in %s", p.Major, p.Folder) }

// Order is one that the service has acknowledged, and where it wrote it.
type Order struct {
	ID int
	Place
}

// Folder is one that has orders, or could have them.
type Folder struct {
	// Major is the version that has last opened it.
	Major  int
	Orders map[int]bool
}

// Host is a reading of a host at rest. Systems are known by their labels.
type Host struct {
	Runs, Booted, Boots string
	// Answers is nil if the service has not answered.
	Answers *Place
	// Disk has the folders by their paths. What a link leads to belongs to the folder in which it really is, as for a backup.
	Disk map[string]Folder
}

// Run is one run of apply or rollback.
type Run struct {
	Verb history.Action
	// Struck says that a fault has hit it.
	Struck bool
	Exit   int
	// Verdict and Reason are empty without a result.
	Verdict, Reason string
	// Silent says that it has exited with 0, and the service has not answered then.
	Silent bool
}

// Episode is all that has happened between two readings.
type Episode struct {
	// Head is the newest commit.
	Head history.Config
	Runs []Run
	// Switches are the systems that the host has switched to, in order. After a reboot, they are those since then.
	Switches []string
	Rebooted bool
	// Acknowledged are the orders since the last episode. All came before the reading.
	Acknowledged []Order
	Host         Host
}

// Kind is the check that has failed.
type Kind string

const (
	// Lost, Destroyed and Unnamed are about orders: they aren't in the service's data, and have no excuse; they were left behind,
	// and aren't on the disk; they were left behind, and status doesn't say where.
	Lost      Kind = "lost"
	Destroyed Kind = "destroyed"
	Unnamed   Kind = "unnamed"
	// Silent is a service that doesn't answer after exit code 0, and Down one that stays down after a failure.
	Silent Kind = "silent"
	Down   Kind = "down"
	// Stuck is a host that two runs without faults don't bring to the newest commit.
	Stuck Kind = "stuck"
)

// Finding is something that must not happen.
type Finding struct {
	Kind Kind
	Text string
}

// Oracle follows one history.
type Oracle struct {
	history history.History
	places  map[string]Place
	// orders must be in the service's data. Those in leftBehind need only be on the disk.
	orders, leftBehind []Order
	// promised is the place of the last system whose deploy came to its end, so that its boot entry was due.
	promised Place
}

// New returns the oracle of a host that runs and boots the first system of a history.
func New(h history.History) *Oracle {
	o := &Oracle{history: h, places: map[string]Place{}}
	o.Commit(h.First())
	o.promised = o.place(h.First())
	return o
}

// Commit tells the oracle about a system that the host may get.
func (o *Oracle) Commit(c history.Config) { o.places[c.Label()] = o.place(c) }

func (o *Oracle) place(c history.Config) Place {
	return Place{Folder: o.history.Folders()[c.Folder()], Major: c.Major}
}

// inUse is where the service has its data, or would have it if it ran.
func (o *Oracle) inUse(h Host) Place {
	if h.Answers != nil {
		return *h.Answers
	}
	return o.places[h.Runs]
}

// isTooOld reports whether the service can't read its folder, because a newer version has migrated it.
func (o *Oracle) isTooOld(h Host) bool {
	used := o.inUse(h)
	return h.Disk[used.Folder].Major > used.Major
}

// Judge checks that every order is where it must be, and that the service answers. It reports a missing order only once.
func (o *Oracle) Judge(e Episode) []Finding {
	o.notePromise(e)
	used := o.inUse(e.Host)
	isInUse := func(order Order) bool { return e.Host.Disk[used.Folder].Orders[order.ID] && !o.isTooOld(e.Host) }

	var orders, leftBehind, lost, destroyed []Order
	for i, order := range slices.Concat(o.leftBehind, o.orders, e.Acknowledged) {
		wasLeftBehind := i < len(o.leftBehind)
		switch {
		case isInUse(order):
			orders = append(orders, order)
		case !wasLeftBehind && !o.isExcused(order, e):
			lost = append(lost, order)
		case len(e.Host.holders(order)) == 0:
			destroyed = append(destroyed, order)
		default:
			leftBehind = append(leftBehind, order)
		}
	}
	o.orders = orders
	o.leftBehind = leftBehind

	var found []Finding
	if len(lost) > 0 {
		found = append(found, Finding{Lost, fmt.Sprintf("the service is %v, without %s", used, describe(lost, e.Host))})
	}
	if len(destroyed) > 0 {
		found = append(found, Finding{Destroyed, "a rollback or a reboot has left behind " + describe(destroyed, e.Host)})
	}
	switch {
	case slices.ContainsFunc(e.Runs, func(r Run) bool { return r.Silent }):
		found = append(found, Finding{Silent, "the service doesn't answer after exit code 0"})
	case e.Host.Answers == nil && !o.isTooOld(e.Host):
		found = append(found, Finding{Down, fmt.Sprintf("the service stays down, although %v could run", used)})
	}
	return found
}

// notePromise remembers a system whose boot entry is due. A deploy that only an unrelated unit has failed must make it too, if it has
// moved or migrated data. If it hasn't, the old boot entry has the same place.
func (o *Oracle) notePromise(e Episode) {
	for _, r := range e.Runs {
		isFinished := r.Exit == 0 || (r.Verdict == "degraded" && !r.Struck)
		switch {
		case isFinished && r.Verb == history.Apply:
			o.promised = o.place(e.Head)
		case r.Exit == 0:
			o.promised = o.places[e.Host.Runs]
		}
	}
}

// isExcused reports whether an automatic rollback, or a reboot before the boot entry, has taken the service away from an order.
func (o *Oracle) isExcused(order Order, e Episode) bool {
	leaves := func(system string) bool {
		to := o.places[system]
		migrated := e.Host.Disk[to.Folder].Major > to.Major
		return to.Folder != order.Folder || migrated
	}
	if e.Rebooted && leaves(e.Host.Booted) && o.cameBeforeEntry(order, e.Host) {
		return true
	}
	return o.mayRollBack(e) && slices.ContainsFunc(e.automaticRollbacks(), leaves)
}

// cameBeforeEntry reports whether a system without a promised boot entry has written the order, or migrated it.
func (o *Oracle) cameBeforeEntry(order Order, h Host) bool {
	return order.Place != o.promised || h.Disk[order.Folder].Major > o.promised.Major
}

// mayRollBack reports whether the guard had a reason to roll back, or autoRollback is true. "unless-upgraded" must stay wherever a
// rollback would leave orders behind.
func (o *Oracle) mayRollBack(e Episode) bool {
	isDisturbed := slices.ContainsFunc(e.Runs, func(r Run) bool { return r.Struck || r.Verdict == "rolled-back" })
	return isDisturbed || o.history.Has(history.AutoRollback)
}

// automaticRollbacks are the switches that no run has asked for.
func (e Episode) automaticRollbacks() []string {
	if len(e.Runs) == 0 || len(e.Switches) == 0 {
		return nil
	}
	asked := e.Head.Label()
	if e.Runs[0].Verb == history.Rollback {
		asked = e.Switches[0]
	}
	return slices.DeleteFunc(slices.Clone(e.Switches), func(system string) bool { return system == asked })
}

// holders are the folders that have an order.
func (h Host) holders(order Order) []string {
	var folders []string
	for path, folder := range h.Disk {
		if folder.Orders[order.ID] {
			folders = append(folders, path)
		}
	}
	slices.Sort(folders)
	return folders
}

// describe says how many orders are missing, and where they are.
func describe(orders []Order, h Host) string {
	where := "they are nowhere on the disk"
	if folders := holdersOf(orders, h); len(folders) > 0 {
		where = "some are in " + strings.Join(folders, " and ")
	}
	last := orders[len(orders)-1]
	return fmt.Sprintf("%d of the acknowledged orders, such as number %d by %v; %s", len(orders), last.ID, last.Place, where)
}

func holdersOf(orders []Order, h Host) []string {
	folders := map[string]bool{}
	for _, order := range orders {
		for _, path := range h.holders(order) {
			folders[path] = true
		}
	}
	return slices.Sorted(maps.Keys(folders))
}
