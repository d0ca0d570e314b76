package units

import (
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// systemd drops the job of a unit that runs already, and then the jobs that only this one has pulled in; see transaction_drop_redundant
// and transaction_collect_garbage in its source. So a switch starts no new unit that only a running service wants.

func (f Folder) wants(unit string) []string {
	return f.dependencies(unit, f[unit].Wants+f[unit].Requires, "Wants", "Requires", "BindsTo", "Upholds")
}

// upholds returns the units that need no job: systemd starts them as soon as it has loaded them.
func (f Folder) upholds(unit string) []string {
	return f.dependencies(unit, f[unit].Upholds, "Upholds")
}

// keepsRunning returns the units that run now, and that the switch neither stops, starts nor restarts.
func (p *predictor) keepsRunning() set {
	touched := p.dependents(append(p.stop.without(), p.restart.without()...))
	all := set{}
	for unit := range p.host.States {
		hasJob := p.start[unit] || p.restart[unit] || p.stop[unit]
		if p.runs(unit) && !hasJob && !touched[unit] {
			all[unit] = true
		}
	}
	return all
}

// pulledIn returns all units that systemd starts with these. One that keeps running adds only what it upholds.
func (f Folder) pulledIn(started, keepsRunning set) set {
	return lists.Set(lists.Reach(started.without(), func(unit string) []string {
		if keepsRunning[unit] {
			return f.upholds(unit)
		}
		return f.wants(unit)
	}))
}

// newlyWantedBy returns the units that a unit wants only in the new system. It leaves out what targets and devices want, systemd's
// own units, and those that start on demand.
func newlyWantedBy(unit string, before, after Folder) []string {
	if kind := path.Ext(unit); kind == ".target" || kind == ".device" {
		return nil
	}
	wanted := after.wants(unit)
	if len(wanted) == 0 {
		return nil
	}
	old := before.wants(unit)
	return lists.Filter(wanted, func(name string) bool {
		isOld := slices.Contains(old, name) && before.defines(before.fileOf(name))
		return !isOld && after.defines(after.fileOf(name)) && !host.IsRoutineUnit(name) && !after.startsOnDemand(name)
	})
}

func (f Folder) startsOnDemand(unit string) bool {
	name, isService := strings.CutSuffix(unit, ".service")
	return isService && (f.defines(name+".timer") || f.defines(name+".socket") || f.defines(name+".path"))
}

// NewlyWanted returns the units that a service wants only in the new system, whether or not a switch would start them.
func NewlyWanted(before, after Folder) []string {
	var all []string
	for unit := range after {
		all = append(all, newlyWantedBy(unit, before, after)...)
	}
	return lists.Union(all)
}

// unstarted returns the newly wanted units that stay down, because what wants them keeps running.
func (p *predictor) unstarted(wanted []string) []string {
	all := set{}
	for unit := range p.keepsRunning() {
		for _, name := range newlyWantedBy(unit, p.before, p.after) {
			if !p.runs(name) && !slices.Contains(p.after.upholds(unit), name) {
				all[name] = true
			}
		}
	}
	return all.without(p.start, p.restart, lists.Set(wanted))
}
