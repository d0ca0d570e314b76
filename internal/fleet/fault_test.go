package fleet

import (
	"fmt"
	"strings"
	"time"
)

// hostFault is something that happens once in the middle of a deploy.
type hostFault struct {
	kind faultKind
	// at is a call, such as "test" or "do drain", "phase NAME" for the record of that phase, or anyMoment. The fault passes
	// over the first skips of these. late says that it strikes when the call has had its effect, before the answer.
	at    string
	skips int
	late  bool
	// next, if not nil, waits for its moment when this one has struck.
	next *hostFault
}

// anyMoment stands for every call, login and phase.
const anyMoment = "anything"

type faultKind string

const (
	faultLost      faultKind = "the connection is lost"
	faultGone      faultKind = "the host is gone"
	faultReboot    faultKind = "the host reboots"
	faultInterrupt faultKind = "the run is interrupted"
	faultKill      faultKind = "the deployer is killed"
	faultRivalTest faultKind = "somebody activates another system"
	faultRival     faultKind = "somebody switches to another system"
	faultRivalStep faultKind = "another deploy begins a step"
	faultRivalHold faultKind = "another deploy takes the host for half a minute"
	faultRivalHome faultKind = "somebody switches the profiles"
	faultUnit      faultKind = "a unit fails"
	faultNoUnits   faultKind = "systemd lists no units"
	faultLockOut   faultKind = "sshd lets nobody in"
	faultGarbage   faultKind = "garbage is collected"
	faultSecrets   faultKind = "somebody removes the secrets"
	faultOutage    faultKind = "the network is down for three minutes"
	faultDenied    faultKind = "the next call fails"
	faultTimeUp    faultKind = "the host stops waiting for a login"
	faultLastLogin faultKind = "a login is cut, and no other one succeeds"
	faultSwapped   faultKind = "another machine gets the address"
)

// rivalSystem is what other people deploy.
const rivalSystem = "/nix/store/00000000000000000000000000000003-rival"

func (f hostFault) String() string {
	text := fmt.Sprintf("%s %s %q no. %d", f.kind, map[bool]string{false: "before", true: "during"}[f.late], f.at, f.skips+1)
	if f.next != nil {
		text += ", and later " + f.next.String()
	}
	return text
}

// meets lets the member's fault strike if its moment has come.
func (m *member) meets(event string, late bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.fault
	if f == nil || f.late != late {
		return
	}
	if f.at != anyMoment && !strings.HasPrefix(strings.Replace(event, "accept finalize", "finalize", 1)+" ", f.at+" ") {
		return
	}
	if f.skips--; f.skips >= 0 {
		return
	}
	m.catchUp()
	m.fault, m.struck, m.faulted = f.next, true, true
	m.site.aside(m.name, "FAULT: "+string(f.kind))
	switch f.kind {
	case faultLost:
		m.dead = true
	case faultGone:
		m.dead, m.gone = true, true
	case faultReboot:
		m.reboot()
	case faultInterrupt:
		m.site.interrupt()
	case faultKill: // only for a site of one member
		m.dead, m.gone, m.killed = true, true, true
		m.site.interrupt()
	case faultRival:
		m.install(rivalSystem, 0)
		m.boots = rivalSystem
		fallthrough
	case faultRivalTest:
		m.enter(rivalSystem)
	case faultRivalStep:
		m.open = append(m.open, "rival before "+rivalSystem+" theirs")
	case faultRivalHold:
		m.heldBy("rival", 30*time.Second)
	case faultRivalHome:
		for _, p := range m.profiles {
			p.switchTo(rivalPackage)
		}
	case faultUnit:
		m.fail("db.service")
	case faultOutage:
		m.dead, m.down = true, true
		m.after(3*time.Minute, func() { m.down = false })
	case faultDenied:
		m.denies = true
	case faultTimeUp:
		for _, r := range m.supervised {
			m.giveUp(r)
		}
	case faultLastLogin:
		m.lockedOut, m.cutsLogin = true, true
	case faultNoUnits:
		m.unitsUnknown = true
	case faultLockOut:
		m.lockedOut = true
	case faultGarbage:
		if len(m.supervised) == 0 { // a run protects its system
			clear(m.valid)
		}
	case faultSecrets:
		m.losesSecrets()
	case faultSwapped:
		m.dead, m.id, m.cloned = true, "id-stranger", false
		m.gone = m.gone || m.os == macOS // nothing but the host key tells Macs apart, and ssh refuses another one
	}
	m.remember(unprompted)
}
