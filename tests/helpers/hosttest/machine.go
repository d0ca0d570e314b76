package hosttest

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Machine is a host in memory: a test sets its fields before a verb, and reads them afterwards. While a verb runs,
// use them and the methods only inside [Node.Update].
type Machine struct {
	Mu sync.Mutex
	// ID is its machine id, and Container its kind of container; empty for none.
	ID, Container string
	// Cloned says that it gives the machine id of all clones in place of ID, and VolatileID that it gives a new one in each boot.
	Cloned, VolatileID bool
	// OS is empty for NixOS. NonRoot says that logins are not root's.
	OS      string
	NonRoot bool
	// ListedUnits are the active units that a comparison of systems finds. If it is nil, they can't be listed.
	ListedUnits []string
	// StoppedUnits are the wanted services that somebody has stopped.
	StoppedUnits []string
	// Nodes are the nodes that lead here.
	Nodes []*Node

	// These are the systems that run, are in the system profile, start at the next boot, and started at the last one.
	Running, SystemProfile, BootEntry, Booted string
	Reboots                                   int
	// Generations are those of the profile by number, and Generation is the present one.
	Generations map[int]string
	Generation  int
	// Changes are the lines of its history, and the three links have the times at which they were made.
	Changes                              []string
	CurrentLink, BootedLink, ProfileLink int
	// BootSnippetFails says that a snippet fails in every boot, and in no switch.
	BootSnippetFails bool
	Valid            map[string]bool
	// Systems describes those that have more than a name, and Flaws those that don't work here.
	Systems map[string]System
	Flaws   map[string]Flaw
	// Profiles are those beside the system, by name. Their packages can have flaws, too.
	Profiles map[string]*Profile
	// DeployRecords are the stamps, by "SYSTEM deployed", "SYSTEM rolled-back" and "SYSTEM foreign".
	DeployRecords map[string]string

	// FailedUnits are the failed units. One named old.service fails in each system and boot.
	FailedUnits []string
	// halfway says that a switch has left its lists, and UnmadeEntry whose boot loader has not ended well.
	halfway     bool
	UnmadeEntry string
	// Unproven is the note of an activation that has not ended well, accepted that of the last one that has, and
	// UnseenReboot that of a reboot. activated is the deploy that activated last.
	Unproven, accepted, UnseenReboot *Baseline
	activated                        string
	supervised                       []*supervisedRun
	// guards are those that began with steps or profiles, and Rescue has the lines of the last one's record.
	guards []*actionGuard
	Rescue []string

	// OpenSteps are the lines of the open steps, and FailedBeforeSteps the units that it keeps with them.
	OpenSteps, FailedBeforeSteps []string
	// Checks says which checks hold, by their word; see ParseSteps.
	Checks map[string]bool

	// Freeze is the record of its freeze; empty for none.
	Freeze        string
	freezeHistory string

	Lock   Lock
	Trial  Trial
	Docker Docker

	// SecretStates are the states of its secrets by name. KeptSecrets has the states before the last deploy that placed some, nil
	// when that ended well, and KeptFor the system that used them.
	SecretStates, KeptSecrets map[string]host.SecretState
	KeptFor                   string

	// SwitchTime is how long an activation takes, InstallTime a boot entry, and RebootTime a reboot.
	SwitchTime, InstallTime, RebootTime time.Duration
	// down says that it is booting, and LockedOut that it lets nobody in until the next boot.
	down, LockedOut bool
	// lockedOutBy is the step that has caused that.
	lockedOutBy string
	// StepTime is how long the command of a step still runs when its connection is lost.
	StepTime    time.Duration
	lastCommand stepCommand
	// BadKey says that sshd was restarted with a secret with which it lets nobody in.
	BadKey bool
	// DropsPackets says that a login that fails gets no answer, and so hangs until its time limit.
	DropsPackets bool
	// agenda is what will happen by itself in this boot, and Now the time of what happens.
	agenda []hostEvent
	Now    time.Time
	// Snapshots has a snapshot for each change and each reading.
	Snapshots []Snapshot

	Quirks
}

// System is what a toplevel says about itself.
type System struct {
	Kernel, inhibitors string
	// Specialisation is the toplevel of its specialisation "gui", and NeedsSecret the secret that its services need.
	Specialisation, NeedsSecret string
}

// Baseline is a host's note of the time before an activation or a reboot; see baseline in units.sh.
type Baseline struct {
	Before               string
	Systems, FailedUnits []string
}

// hostEvent is something that a machine will do by itself.
type hostEvent struct {
	at time.Time
	do func()
}

// NewMachine runs and boots /old, its generation 7.
func NewMachine(id string) *Machine {
	return &Machine{
		ID: id, Running: "/old", SystemProfile: "/old", BootEntry: "/old", Generation: 7, Generations: map[int]string{3: EarlierSystem}, CurrentLink: 1,
		Valid: map[string]bool{}, DeployRecords: map[string]string{}, Checks: map[string]bool{},
	}
}

// After has something happen later, unless the machine reboots first.
func (m *Machine) After(wait time.Duration, do func()) {
	m.agenda = append(m.agenda, hostEvent{m.Now.Add(wait), do})
	slices.SortStableFunc(m.agenda, func(a, b hostEvent) int { return a.at.Compare(b.at) })
}

// HasPendingEvents reports whether the machine is still going to do something by itself.
func (m *Machine) HasPendingEvents() bool { return len(m.agenda) > 0 }

// catchUp does what was due by now. It also notices what a test has changed.
func (m *Machine) catchUp() {
	m.Generations[m.Generation] = m.SystemProfile
	m.remember(unprompted)
	for len(m.agenda) > 0 && !m.agenda[0].at.After(time.Now()) {
		next := m.agenda[0]
		m.agenda, m.Now = m.agenda[1:], next.at
		next.do()
		m.remember(unprompted)
	}
	m.Now = time.Now()
}

// BaseOf is the system of which this one is a specialisation, or else itself.
func (m *Machine) BaseOf(system string) string {
	for base, s := range m.Systems {
		if s.Specialisation == system && system != "" {
			return base
		}
	}
	return system
}

// FlawOf is what goes wrong with a system or one of its specialisations; empty if nothing does.
func (m *Machine) FlawOf(system string) Flaw { return m.Flaws[m.BaseOf(system)] }

// stores reports whether a system is in the store.
func (m *Machine) stores(system string) bool {
	base := m.BaseOf(system)
	return m.Valid[base] || base == m.BaseOf(m.Running) || base == m.BaseOf(m.Booted) || slices.Contains(slices.Collect(maps.Values(m.Generations)), base)
}

// LetsIn reports whether a new login succeeds.
func (m *Machine) LetsIn() bool {
	return !m.down && !m.LockedOut && !m.BadKey && m.FlawOf(m.Running) != FlawLocksOut && !m.profileLocksOut()
}

// FailUnit adds a unit to the failed ones.
func (m *Machine) FailUnit(unit string) {
	if !slices.Contains(m.FailedUnits, unit) {
		m.FailedUnits = append(slices.Clone(m.FailedUnits), unit)
	}
}

// RepairUnits takes units out of the failed ones.
func (m *Machine) RepairUnits(units ...string) {
	m.FailedUnits = slices.DeleteFunc(slices.Clone(m.FailedUnits), func(unit string) bool { return slices.Contains(units, unit) })
}

// SetRunning makes a system the running one, with its units.
func (m *Machine) SetRunning(system string) {
	m.Running = system
	m.TouchLink(&m.CurrentLink)
	m.RepairUnits("app.service", "late.service", "job.service")
	if flaw := m.FlawOf(system); flaw == FlawUnit || flaw == FlawSecret {
		m.FailUnit("app.service")
	}
	if m.FlawOf(system) == FlawJob {
		m.FailUnit("job.service")
	}
}

// SetProfile makes a system that of the profile, in the generation with this number if that has it.
func (m *Machine) SetProfile(system string, number int) {
	if m.SystemProfile == system {
		return
	}
	if m.Generations[number] != system {
		if number = slices.Max(slices.Collect(maps.Keys(m.Generations))); m.Generations[number] != system {
			number++
		}
	}
	m.SystemProfile, m.Generation, m.Generations[number] = system, number, system
	m.TouchLink(&m.ProfileLink)
}

// Reboot ends all connections and all that is in /run.
func (m *Machine) Reboot() {
	for _, member := range m.Nodes {
		member.Disconnected = true
	}
	m.Reboots++
	m.Lock.boots(m.Now)
	m.losesSecrets()
	m.agenda, m.supervised, m.Unproven, m.accepted, m.activated = nil, nil, nil, nil, ""
	m.halfway, m.UnmadeEntry, m.LockedOut, m.down = false, "", false, true
	m.BadKey, m.guards, m.lockedOutBy = false, nil, ""
	for _, p := range m.Profiles {
		p.cutRuns()
	}
	m.RepairUnits("dies.service", "db.service")
	if m.Booted = m.BootEntry; m.FlawOf(m.BootEntry) == FlawFallback {
		m.Booted = EarlierSystem
	}
	m.bootOnTrial()
	m.rebootDocker()
	m.SetRunning(m.Booted)
	m.TouchLink(&m.BootedLink)
	if flaw := m.FlawOf(m.Running); flaw != FlawNoBoot && flaw != FlawPanics {
		m.After(m.RebootTime, func() { m.down = false })
	}
}

func (m *Machine) losesSecrets() {
	for name, state := range m.SecretStates {
		if SecretNamed(name).Lasts() {
			m.SecretStates[name] = cmp.Or(map[host.SecretState]host.SecretState{host.SecretUnproven: host.SecretSame}[state], state)
		} else if m.SecretStates[name] = host.SecretMissing; state == host.SecretExtra {
			delete(m.SecretStates, name)
		}
	}
	m.KeptSecrets = nil
}

// unseenBoot is the note of a reboot whose end no deploy has seen; nil without one.
func (m *Machine) unseenBoot() *Baseline {
	if m.UnseenReboot == nil || m.UnseenReboot.Systems[0] != m.Booted || m.Booted != m.Running {
		return nil
	}
	return m.UnseenReboot
}

// examine is examine_generation of generation.sh; empty if there is no such system.
func (m *Machine) examine(to int, system string) string {
	best := 0
	for number, candidate := range m.Generations {
		if number == to || to == 0 && number <= m.Generation && number > best && candidate != m.Running {
			best = number
		}
	}
	return cmp.Or(system, m.Generations[best])
}

// RecordChange is record_change of history.sh.
func (m *Machine) RecordChange(step, change string) {
	if change != "" {
		m.Changes = append(m.Changes, fmt.Sprint(step, " ", m.Generation, " ", change))
	}
}

// TouchLink gives a link a later time than all others.
func (m *Machine) TouchLink(link *int) { *link = max(m.CurrentLink, m.BootedLink, m.ProfileLink) + 1 }

// BootID changes with each reboot.
func (m *Machine) BootID() string {
	if m.Cloned {
		return m.ID + strings.Repeat("+", m.Reboots)
	}
	return "b" + strings.Repeat("+", m.Reboots)
}

// MachineID is the id that the machine reports, which need not be its ID.
func (m *Machine) MachineID() string {
	switch {
	case m.VolatileID:
		return m.ID + strings.Repeat("+", m.Reboots)
	case m.Cloned:
		return "id-clone"
	}
	return m.ID
}

// HasGeneration reports whether a generation of the system profile has this system.
func (m *Machine) HasGeneration(system string) bool {
	return slices.Contains(slices.Collect(maps.Values(m.Generations)), system)
}

// The systems of machines that don't run NixOS.
const (
	OtherLinux = "another Linux"
	MacOS      = "macOS"
)

// LeaveNixOS makes the machine one with another system.
func (m *Machine) LeaveNixOS(os string) {
	m.OS, m.Generation, m.Generations = os, 0, map[int]string{}
	m.Running, m.SystemProfile, m.BootEntry, m.Booted = "", "", "", ""
}
