package hosttest

import (
	"context"
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// State is what a result can be right or wrong about.
type State struct {
	host.Systems
	ID          string
	reboots     int
	FailedUnits []string
	letsIn      bool
	open        []string
	secrets     map[string]host.SecretState
	generations map[int]string
	profiles    map[string]profileTruth
}

func (a State) equal(b State) bool {
	return a.Systems == b.Systems && a.ID == b.ID && a.reboots == b.reboots && a.letsIn == b.letsIn && slices.Equal(a.FailedUnits, b.FailedUnits) &&
		slices.Equal(a.open, b.open) && maps.Equal(a.secrets, b.secrets) && maps.Equal(a.generations, b.generations) && maps.Equal(a.profiles, b.profiles)
}

// Snapshot is a machine at a moment, and what has brought it there.
type Snapshot struct {
	State
	by snapshotCause
}

type snapshotCause int

const (
	prompted   snapshotCause = iota // a call of a deploy
	unprompted                      // time, a fault or the test
	wasRead                         // nothing has changed, and a deploy reads the machine
)

// remember adds to the machine's history if it has changed or is read.
func (m *Machine) remember(by snapshotCause) {
	now := State{
		Systems: host.Systems{Running: m.Running, Profile: m.SystemProfile, BootEntry: m.BootEntry, Generation: m.Generation},
		ID:      m.ID, reboots: m.Reboots, FailedUnits: m.FailedUnits, letsIn: m.LetsIn(), open: m.OpenSteps, secrets: m.SecretStates, generations: m.Generations,
		profiles: m.profileTruths(),
	}
	if by == wasRead || len(m.Snapshots) == 0 || !now.equal(m.Snapshots[len(m.Snapshots)-1].State) {
		now.open, now.secrets, now.generations = slices.Clone(m.OpenSteps), maps.Clone(m.SecretStates), maps.Clone(m.Generations)
		m.Snapshots = append(m.Snapshots, Snapshot{now, by})
	}
}

// shows returns the place in the history of a reading that is made now.
func (m *Machine) shows() int {
	m.remember(wasRead)
	return len(m.Snapshots) - 1
}

// deed is something that a deploy has done to its machine.
type deed int

const (
	didActivate deed = 1 << iota
	didSetProfile
	didMakeEntry   // it leads to another system than before
	didSetFallback // it leads to the booted system, for a trial boot
	didRunLoader
	didReboot
	didPlace
	didStep
	didProfile
)

// witness is what a node has seen of the present run.
type witness struct {
	// Since is the place in the history where the run began, and readings are those of the answers that arrived.
	Since    int
	readings []int
	deeds    deed
	// knownAs is the machine id of the first reading, and strayed says that a call has gone to another machine.
	knownAs string
	strayed bool
	// trespassed says that a call has written without checking the hold.
	trespassed bool
	// stays are the steps that have acted and are not undone, and undone the others.
	stays, undone []string
	// activatedProfiles are those that the deploy has begun to activate. profileReadings are like readings, by profile.
	activatedProfiles []*Profile
	profileReadings   map[string][]int
	// stamped are the systems that the host has recorded as deployed from this deploy's revision.
	stamped []string
	// turnedAway says that the last fresh login failed.
	turnedAway bool
	// untested is the last thing that the deploy has done that can lock people out, until a new login succeeds.
	untested string
	// Faulted says that a fault has struck, struck that no answer has come since, and Killed that the deployer is dead.
	Faulted, struck, Killed bool
	// Watched says that the watch has begun, whose readings come after the result.
	Watched bool
}

// risks notes that the node's deploy has done something after which logins may fail. A stranger's deploy has no node.
func (m *Node) risks(what string) {
	if m != nil {
		m.untested = what
	}
}

// delivered notes that a reading has reached the deployer; -1 stands for none.
func (m *Node) delivered(ctx context.Context, reading int) {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	if m.Watched {
		return
	}
	if reading >= 0 && ctx.Err() == nil && (m.knownAs == "" || m.knownAs == m.Snapshots[reading].ID) {
		m.readings, m.knownAs = append(m.readings, reading), m.Snapshots[reading].ID
	}
}

// lastReading is the place in the history of the last reading, or else of the beginning.
func (m *Node) lastReading() int { return slices.Max(append([]int{m.Since}, m.readings...)) }

// statesSince are the states in which a claim may hold about something that was last read at this place in the history.
func (m *Node) statesSince(reading int) (states []State) {
	for i := reading; i < len(m.Snapshots); i++ {
		if i == len(m.Snapshots)-1 || m.Snapshots[i+1].by == unprompted || len(m.Nodes) > 1 {
			states = append(states, m.Snapshots[i].State)
		}
	}
	return states
}

// CurrentResult returns the result if its run has seen the host as it is now, and nil otherwise. Call it before any other verb.
func (m *Node) CurrentResult(r report.Result) (result *report.Result) {
	m.Update(func() {
		seen, now := m.Snapshots[m.lastReading()], m.Snapshots[len(m.Snapshots)-1]
		isSame := seen.Systems == now.Systems && seen.reboots == now.reboots && slices.Equal(seen.FailedUnits, now.FailedUnits)
		if isSame && !m.Killed && !m.Faulted && len(m.Nodes) == 1 {
			result = &r
		}
	})
	return result
}

// WasActivated reports whether the last verb has activated a system on the node's machine.
func (m *Node) WasActivated() bool { return m.deeds&didActivate != 0 }

// WasChanged reports whether the last verb has done anything to the node's machine.
func (m *Node) WasChanged() bool { return m.deeds != 0 }
