package hosttest

import (
	"fmt"
	"strings"
	"time"
)

// Fault is something that happens once in the middle of a deploy.
type Fault struct {
	Kind FaultKind
	// At is a call, such as "test" or "do drain", "phase NAME" for the record of that phase, or AnyMoment. The fault passes
	// over the first skips of these. late says that it strikes when the call has had its effect, before the answer.
	At    string
	Skips int
	Late  bool
	// next, if not nil, waits for its moment when this one has struck.
	Next *Fault
}

// AnyMoment stands for every call, login and phase.
const AnyMoment = "anything"

// FaultKind is what a [Fault] does.
type FaultKind string

const (
	FaultLost          FaultKind = "the connection is lost"
	FaultGone          FaultKind = "the host is gone"
	FaultReboot        FaultKind = "the host reboots"
	FaultInterrupt     FaultKind = "the run is interrupted"
	FaultKill          FaultKind = "the deployer is killed"
	FaultRivalTest     FaultKind = "somebody activates another system"
	FaultRival         FaultKind = "somebody switches to another system"
	FaultRivalStep     FaultKind = "another deploy begins a step"
	FaultRivalLock     FaultKind = "another deploy takes the host for half a minute"
	FaultRivalProfiles FaultKind = "somebody switches the profiles"
	FaultFreeze        FaultKind = "somebody freezes the host"
	FaultUnit          FaultKind = "a unit fails"
	FaultNoUnits       FaultKind = "systemd lists no units"
	FaultLockOut       FaultKind = "sshd lets nobody in"
	FaultGarbage       FaultKind = "garbage is collected"
	FaultSecrets       FaultKind = "somebody removes the secrets"
	FaultOutage        FaultKind = "the network is down for three minutes"
	FaultDenied        FaultKind = "the next call fails"
	FaultTimeUp        FaultKind = "the host stops waiting for a login"
	FaultLastLogin     FaultKind = "a login is cut, and no other one succeeds"
	FaultSwapped       FaultKind = "another machine gets the address"
)

// RivalSystem is what other people deploy.
const RivalSystem = "/nix/store/00000000000000000000000000000003-rival"

func (f Fault) String() string {
	text := fmt.Sprintf("%s %s %q no. %d", f.Kind, map[bool]string{false: "before", true: "during"}[f.Late], f.At, f.Skips+1)
	if f.Next != nil {
		text += ", and later " + f.Next.String()
	}
	return text
}

// meets lets the node's fault strike if its moment has come.
func (m *Node) meets(event string, late bool) {
	m.Mu.Lock()
	defer m.Mu.Unlock()
	f := m.Fault
	if f == nil || f.Late != late {
		return
	}
	if f.At != AnyMoment && !strings.HasPrefix(strings.Replace(event, "accept finalize", "finalize", 1)+" ", f.At+" ") {
		return
	}
	if f.Skips--; f.Skips >= 0 {
		return
	}
	m.catchUp()
	m.Fault, m.struck, m.Faulted = f.Next, true, true
	m.site.aside(m.Name, "FAULT: "+string(f.Kind))
	switch f.Kind {
	case FaultLost:
		m.Disconnected = true
	case FaultGone:
		m.Disconnected, m.Gone = true, true
	case FaultReboot:
		m.Reboot()
	case FaultInterrupt:
		m.site.Interrupt()
	case FaultKill: // only for a site of one node
		m.Disconnected, m.Gone, m.Killed = true, true, true
		m.site.Interrupt()
	case FaultRival:
		m.SetProfile(RivalSystem, 0)
		m.BootEntry = RivalSystem
		fallthrough
	case FaultRivalTest:
		m.SetRunning(RivalSystem)
	case FaultRivalStep:
		m.OpenSteps = append(m.OpenSteps, "rival before "+RivalSystem+" theirs")
	case FaultRivalLock:
		m.LockFor("rival", 30*time.Second)
	case FaultRivalProfiles:
		for _, p := range m.Profiles {
			p.SwitchTo(RivalPackage)
		}
	case FaultFreeze:
		m.Freeze = "{}"
	case FaultUnit:
		m.FailUnit("db.service")
	case FaultOutage:
		m.Disconnected, m.down = true, true
		m.After(3*time.Minute, func() { m.down = false })
	case FaultDenied:
		m.FailsNextCall = true
	case FaultTimeUp:
		for _, r := range m.supervised {
			m.giveUp(r)
		}
		for _, g := range m.guards {
			m.decideOnEvidence(g)
		}
	case FaultLastLogin:
		m.LockedOut, m.cutsLogin = true, true
	case FaultNoUnits:
		m.UnitsUnknown = true
	case FaultLockOut:
		m.LockedOut = true
	case FaultGarbage:
		if len(m.supervised) == 0 { // a run protects its system
			clear(m.Valid)
		}
	case FaultSecrets:
		m.losesSecrets()
	case FaultSwapped:
		m.Disconnected, m.ID, m.Cloned = true, "id-stranger", false
		m.Gone = m.Gone || m.OS == MacOS // nothing but the host key tells Macs apart, and ssh refuses another one
	}
	m.remember(unprompted)
}
