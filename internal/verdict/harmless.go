package verdict

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Harmless collects the trouble of units that is only a note.
type Harmless struct {
	// Touched are the units that the deploy has started, restarted or reloaded. Nobody needs to hear of other workers.
	Touched []string

	recovered, workers, ofUsers, unread []string
	excused                             [excuseCount][]string
}

// Add takes the next reading of a host.
func (h *Harmless) Add(now host.Host, blame Blame) {
	h.recovered = lists.Without(slices.Concat(h.recovered, now.Units.Names(hasRecovered)), now.FailedUnits)
	h.workers = lists.Without(slices.Concat(h.workers, now.Units.Names(isWorker)), now.FailedUnits)
	h.ofUsers = append(h.ofUsers, now.FailedOfUsers...)
	h.unread = now.Units.UnreadContainers()
	h.excused[unchangedContainer] = blame.excused(unchangedContainer, now)
	excuseOf, failed := blame.excuses(now), lists.Set(now.FailedUnits)
	for _, u := range now.Units {
		if why := excuseOf(u.Name); failed[u.Name] || why == unchangedJob { // a timer's job may run again by now
			h.excused[why] = append(h.excused[why], u.Name)
		}
	}
}

func hasRecovered(u host.Unit) bool { return u.Recovered }
func isWorker(u host.Unit) bool     { return u.Worker }

// Notes leaves out the jobs that had failed before the deploy, and the units that its verdict blames.
func (h *Harmless) Notes(old, blamed []string) (notes []string) {
	note := func(text string, units []string) {
		if units = lists.Without(units, blamed); len(units) > 0 {
			notes = append(notes, named(text, lists.Union(units)))
		}
	}
	note("restarted by systemd, and stable since then: ", lists.Without(h.recovered, h.workers))
	note("exited without a failure, and systemd starts it again: ", lists.Intersect(h.workers, h.Touched))
	note("failed, but is a transient unit or serves a single connection: ", byTemplate(lists.Without(h.excused[transientUnit], old)))
	note("failed in a run that began before this deploy: ", lists.Without(h.excused[earlierJob], old))
	note("failed when its timer started it, but this deploy has not changed it: ", lists.Without(h.excused[unchangedJob], old))
	note("failed to see the network come online, but the host has kept its addresses and routes: ", lists.Without(h.excused[networkWait], old))
	note("failed in a container that this deploy has not changed: ", lists.Without(h.excused[unchangedContainer], old))
	note("could not list the failed units inside ", h.unread)
	note("failed units that belong to users: ", h.ofUsers)
	return notes
}

// startedWell names the units that work after a failure, because a start since the activation began has succeeded.
func startedWell(h host.Host) []string {
	return lists.Without(h.Units.Names(func(u host.Unit) bool { return u.Started && !u.Skipped }), h.FailedUnits)
}

// WorkAgain is a note about the failing units that an activation has repaired; empty if there are none. It leaves out the
// doubtful ones, which have only been started again.
func WorkAgain(before, after host.Host, doubtful ...string) string {
	return named("failed before this deploy, and working again: ", lists.Without(lists.Intersect(startedWell(after), before.Failing()), doubtful))
}

// byTemplate replaces instances by a pattern for their template, because one port scan can leave hundreds.
func byTemplate(units []string) (names []string) {
	for _, unit := range units {
		if template, _, isInstance := strings.Cut(unit, "@"); isInstance && strings.HasSuffix(unit, ".service") {
			unit = template + "@*.service"
		}
		names = append(names, unit)
	}
	return names
}
