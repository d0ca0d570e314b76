// Package units predicts what switching to another NixOS system does to systemd's units. It is pure. The rules are those of
// nixpkgs' switch-to-configuration-ng (src/main.rs, July 2026), which only runs once the new system is on the host.
package units

import (
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// System has the files of a system that decide what happens to units.
type System struct {
	// Units are those in /etc/systemd/system, and UserUnits those in /etc/systemd/user.
	Units, UserUnits Folder
	// LeavesUserUnits is set for an older release, whose switch restarts no user units.
	LeavesUserUnits bool
	// Changed has the files in /etc and the secrets that differ from the old system's, each with the units that the activation
	// restarts for it.
	Changed map[string][]string
	// Reloaded has the units that it reloads for each of these secrets.
	Reloaded map[string][]string
	// Fstab has the file systems by their mount points, without swap.
	Fstab map[string]Mount
	// Manager identifies systemd and its system.conf.
	Manager string
}

// File is a unit file, a drop-in, or a link in a folder such as multi-user.target.wants.
type File struct {
	Text string
	// Masked is set for a link to /dev/null, and Unread if Text is unknown.
	Masked, Unread bool
	// Alias is the unit that this one is another name for.
	Alias string
}

// Host is the present state of the host.
type Host struct {
	// States has the ActiveState of each unit that is not inactive.
	States map[string]string
	// Inactive has the units that are known to be inactive, each with whether its conditions passed at its last start.
	Inactive map[string]bool
	// Users has the states for each user whose service manager runs, without the units that the user's own files override.
	Users map[string]map[string]string
	// UnreadUsers are those whose service manager did not answer.
	UnreadUsers []string
	// Start, Restart and Reload are left over from an interrupted switch, in /run/nixos.
	Start, Restart, Reload []string
	// Diverged is set if /etc/systemd/system is not that of the running system.
	Diverged bool
	// Inputs are the secrets and files that running services have read. InputsUnread says that there may be more.
	Inputs       []host.Input
	InputsUnread bool
	// ToRestart chooses the stale services that the deploy restarts; nil restarts none.
	ToRestart func(host.Stale) host.Stale
}

// Prediction says what an activation would do to the host's units. Stop, Start, Restart, Reload, Kept and Systemd are
// what switch-to-configuration dry-activate would print.
type Prediction struct {
	// Stop are stopped before the activation, and Start are started after it. Most changed services are in both.
	Stop  []string `json:"stop,omitempty"`
	Start []string `json:"start,omitempty"`
	// Restart and Reload happen after the activation.
	Restart []string `json:"restart,omitempty"`
	Reload  []string `json:"reload,omitempty"`
	// Kept have changed, but keep running with their old settings.
	Kept []string `json:"kept,omitempty"`
	// Systemd is set if systemd would re-execute itself.
	Systemd bool `json:"systemd,omitempty"`
	// OnDemand are those of Stop that their socket starts again on the next connection.
	OnDemand []string `json:"onDemand,omitempty"`
	// Wanted don't run now and are pulled in by what the switch starts: new, changed, failed and stopped units.
	Wanted []string `json:"wanted,omitempty"`
	// Unstarted are new units that stay down, because only a service that keeps running wants them. A plan has a warning about them.
	Unstarted []string `json:"-"`
	// Dependents are stopped or restarted by systemd, because they require one of Stop or Restart, or are part of it.
	Dependents []string `json:"dependents,omitempty"`
	// StayDown are those of Dependents that nothing starts again.
	StayDown []string `json:"stayDown,omitempty"`
	// Ignored are sockets that have changed. A switch neither restarts nor mentions them.
	Ignored []string `json:"ignored,omitempty"`
	// Moved are those of Ignored whose addresses change.
	Moved []Socket `json:"moved,omitempty"`
	// Routine are those of Kept and Ignored that nobody would restart, such as systemd's own and finished jobs.
	Routine []string `json:"routine,omitempty"`
	// Stale are services that the switch leaves with the old value of a secret, or of a file in /etc.
	Stale []Stale `json:"stale,omitempty"`
	// UserUnits are the units of users that are affected.
	UserUnits []UserUnit `json:"userUnits,omitempty"`
	// Unknown says what can't be predicted, and why.
	Unknown []string `json:"unknown,omitempty"`
}

type set map[string]bool

// without returns the sorted names that are in none of the other sets.
func (s set) without(others ...set) []string {
	return lists.Filter(slices.Sorted(maps.Keys(s)), func(name string) bool {
		return !slices.ContainsFunc(others, func(other set) bool { return other[name] })
	})
}

// predictor collects the actions of one switch.
type predictor struct {
	before, after Folder
	host          Host

	stop, start, restart, reload, kept, onDemand, ignored, unread set
	// targets are started by every switch, which doesn't mention them.
	targets set
}

// Predict applies the rules of switch-to-configuration to the units that run.
func Predict(before, after System, h Host) Prediction {
	p := &predictor{
		before: before.Units, after: after.Units, host: h,
		start: lists.Set(h.Start), restart: lists.Set(h.Restart), reload: lists.Set(h.Reload),
		stop: set{}, kept: set{}, onDemand: set{}, ignored: set{}, unread: set{}, targets: set{},
	}
	for _, unit := range slices.Sorted(maps.Keys(h.States)) {
		if p.runs(unit) {
			p.running(unit)
		}
	}
	p.fileSystems(before.Fstab, after.Fstab)
	out := Prediction{
		Stop: p.stop.without(p.targets), Start: p.start.without(p.targets), Restart: p.restart.without(), Reload: p.reload.without(),
		Kept: p.kept.without(), OnDemand: p.onDemand.without(), Ignored: p.ignored.without(p.stop), Systemd: before.Manager != after.Manager,
		Wanted:     p.wanted(before.Fstab, after.Fstab).without(p.start, p.restart),
		Dependents: p.dependents(append(p.stop.without(), p.restart.without()...)).without(p.stop, p.restart),
	}
	out.Unstarted = p.unstarted(out.Wanted)
	out.StayDown = p.stayDown(out.Dependents)
	out.Moved = p.movedSockets(out)
	out.Stale = p.stale(out, after)
	out.Routine = p.routine(out)
	out.UserUnits, out.Unknown = predictUsers(before, after, h)
	if len(p.unread) > 0 {
		out.Unknown = append(out.Unknown, "the files of these units could not be read: "+strings.Join(p.unread.without(), ", "))
	}
	if h.InputsUnread {
		out.Unknown = append(out.Unknown, "the host could not tell which secrets and files its services have read")
	}
	if h.Diverged {
		out.Unknown = append(out.Unknown, "the host's /etc/systemd/system is not that of its running system, so other units may be affected")
	}
	return out
}

func (p *predictor) runs(unit string) bool {
	return p.host.States[unit] == "active" || p.host.States[unit] == "activating"
}

// running decides about a unit that runs.
func (p *predictor) running(unit string) {
	file := unit
	if !p.before.has(unit) && !p.after.has(unit) {
		file = templateOf(unit)
	}
	if !p.before.defines(file) { // it comes from a generator, or is transient
		return
	}
	was, readOld := p.before.load(unit, file)
	is, readNew := p.after.load(unit, file)
	instanceRemoved := file != unit && p.before[unit].DropIns != "" && p.after[unit].DropIns == ""
	switch {
	case !readOld || !readNew:
		p.unread[unit] = true
	case instanceRemoved || !p.after.defines(file):
		if was.flag("Unit", "X-StopOnRemoval", true) {
			p.stop[unit] = true
		}
	case path.Ext(unit) == ".target":
		p.target(unit, is)
	default:
		switch needs(was, is) {
		case restart:
			p.changed(unit, file, is)
		case reload:
			if !p.restart[unit] {
				p.reload[unit] = true
			}
		}
	}
}

var sleepTargets = []string{"suspend.target", "hibernate.target", "hybrid-sleep.target"}

func (p *predictor) target(unit string, is definition) {
	manual := is.flag("Unit", "RefuseManualStart", false) || is.flag("Unit", "X-OnlyManualStart", false)
	if !manual && !slices.Contains(sleepTargets, unit) {
		p.start[unit], p.targets[unit] = true, true
	}
	if is.flag("Unit", "X-StopOnReconfiguration", false) {
		p.stop[unit] = true
	}
}

// changed decides about a unit whose change takes more than a reload.
func (p *predictor) changed(unit, file string, is definition) {
	switch kind := path.Ext(unit); {
	case kind == ".path" || kind == ".slice": // reloading systemd applies their settings
	case kind == ".socket":
		p.ignored[unit] = true
	case kind == ".mount" && neverUnmounted(unit):
		p.reload[unit] = true
	case kind == ".mount":
		p.restart[unit] = true
	case is.flag("Service", "X-ReloadIfChanged", false) && !p.restart[unit] && !p.stop[unit]:
		p.reload[unit] = true
	case !is.flag("Service", "X-RestartIfChanged", true), is.flag("Unit", "RefuseManualStop", false), is.flag("Unit", "X-OnlyManualStart", false):
		p.kept[unit] = true
	case kind != ".service" || !is.flag("Service", "X-StopIfChanged", true):
		p.restart[unit] = true
		delete(p.reload, unit)
	default:
		p.stopAndStart(unit, file, is)
		delete(p.reload, unit)
	}
}

// stopAndStart stops a service together with its sockets. If the new system has one of them, that starts the service again.
func (p *predictor) stopAndStart(unit, file string, is definition) {
	sockets := is.words("Service", "Sockets")
	if len(sockets) == 0 {
		sockets = []string{strings.TrimSuffix(strings.TrimSuffix(file, ".service"), "@") + ".socket"}
	}
	activated := false
	for _, socket := range sockets {
		activated = activated || p.after.has(socket)
		if p.host.States[socket] == "" {
			continue
		}
		p.stop[socket] = true
		if p.after.has(socket) {
			p.start[socket] = true
		}
	}
	p.stop[unit] = true
	if activated && !is.flag("Service", "X-NotSocketActivated", false) {
		p.onDemand[unit] = true
	} else {
		p.start[unit] = true
	}
}

// wanted returns the units that starting the targets and services brings up. It leaves out the unchanged jobs that every switch
// runs again, and units whose conditions may fail.
func (p *predictor) wanted(oldFstab, newFstab map[string]Mount) set {
	started := lists.Set(slices.Concat(p.start.without(), p.restart.without(), p.dependents(p.restart.without()).without()))
	keepsRunning := p.keepsRunning()
	old, all := p.before.pulledIn(started, keepsRunning), newMounts(oldFstab, newFstab)
	for unit := range p.after.pulledIn(started, keepsRunning) {
		state := p.host.States[unit]
		if (state != "" && state != "failed") || path.Ext(unit) == ".target" || !p.after.defines(p.after.fileOf(unit)) {
			continue
		}
		was, _ := p.before.load(unit, p.before.fileOf(unit))
		is, _ := p.after.load(unit, p.after.fileOf(unit))
		hasPassed, isInactive := p.host.Inactive[unit]
		isStopped := isInactive && !is.isJob() && (hasPassed || !is.conditional())
		if !old[unit] || state == "failed" || isStopped || (needs(was, is) == restart && !is.conditional()) {
			all[unit] = true
		}
	}
	return all
}

// dependents returns the running units to which systemd passes on a stop or a restart (systemd.unit(5)).
func (p *predictor) dependents(of []string) set {
	requiredBy := map[string][]string{}
	for unit := range p.host.States {
		if p.runs(unit) {
			for _, other := range p.before.dependencies(unit, p.before[unit].Requires, "Requires", "Requisite", "BindsTo", "PartOf") {
				requiredBy[other] = append(requiredBy[other], unit)
			}
		}
	}
	all := lists.Set(lists.Reach(of, func(unit string) []string { return requiredBy[unit] }))
	maps.DeleteFunc(all, func(unit string, _ bool) bool { return path.Ext(unit) == ".target" })
	return all
}

// stayDown returns the dependents that are stopped, and that no started unit pulls in again.
func (p *predictor) stayDown(dependents []string) []string {
	stopped, started := p.dependents(p.stop.without()), p.after.pulledIn(p.start, p.keepsRunning())
	return lists.Filter(dependents, func(unit string) bool { return stopped[unit] && !started[unit] })
}
