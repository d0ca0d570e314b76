package session

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// sighting is who has answered over a connection. What is not known is empty.
type sighting struct {
	// Identity is what the host says.
	host.Identity
	// key is the host key that the connection showed, which no host can make up.
	key string
}

// noSSH stands for the key of the machine that we run on.
const noSSH = "none"

// apart reports whether two machines have answered, whatever their machine ids. It takes both signs, because one machine
// can reboot, and can have several keys.
func (a sighting) apart(b sighting) bool {
	return differ(a.BootID, b.BootID) && differ(a.key, b.key)
}

func differ(a, b string) bool { return a != "" && b != "" && a != b }
func agree(a, b string) bool  { return a != "" && a == b }

// otherMachineError says that another machine answers than the one that was probed first.
type otherMachineError struct {
	was, now sighting
	// more says why a host that may have rebooted doesn't count.
	more string
	// final says that it is the node's machine by all other signs, so that no better answer will come.
	final bool
}

func (e *otherMachineError) Error() string {
	if e.now.MachineID == e.was.MachineID {
		return "it has the same machine id, but its host key and boot id have changed since the first probe" + e.more
	}
	return fmt.Sprintf("its machine id is %s, and was %s at the first probe", cmp.Or(e.now.MachineID, "unreadable"), e.was.MachineID) + e.more
}

// NewIDRefused reports whether err is about a host that is back from our reboot with a machine id that it must not have.
func NewIDRefused(err error) bool {
	other, ok := errors.AsType[*otherMachineError](err)
	return ok && other.final
}

// comeback is what speaks for and against a host that seems to be another machine.
type comeback struct {
	// wanted is the system into which we reboot the node's machine; empty if we don't. booted is what the host has booted.
	wanted, booted string
	// fixedBy names what rules out a new machine id, and others the other node whose host it is. Either may be empty.
	fixedBy, others string
}

// stranger says why the host that answers now is not the one that was there before; nil if it is. In our own reboot a
// machine may get a new id or a new key, but not both.
func stranger(was, now sighting, back comeback) *otherMachineError {
	sameID := now.MachineID == was.MachineID
	if sameID && !now.apart(was) {
		return nil
	}
	e := &otherMachineError{was: was, now: now}
	switch {
	case now.MachineID == "" || !differ(now.BootID, was.BootID) || !sameID && !agree(now.key, was.key):
	case back.wanted == "":
		if !sameID {
			e.more = "; it has the same host key, so it is a copy, or has rebooted with a new id"
		}
	case back.others != "":
		e.more = "; it is the host of node " + back.others
	case back.booted != back.wanted:
		e.more = "; it has booted " + cmp.Or(back.booted, "no system") + ", not the wanted one"
	case !sameID && back.fixedBy != "":
		e.more, e.final = "; it has the same host key and the wanted system, but "+back.fixedBy, true
	default:
		return nil
	}
	return e
}

// Rebooting says that we reboot the host into one of these systems, until done is called. Meanwhile it may come back with a new machine id.
func (s *Session) Rebooting(into ...string) (done func()) {
	s.rebootsInto.Store(&into)
	return func() { s.rebootsInto.Store(nil) }
}

func (s *Session) sight(r *remote.Runner, h host.Host) sighting {
	if s.Here() {
		return sighting{h.Identity, noSSH}
	}
	return sighting{h.Identity, r.HostKey()}
}

// recognise fails if another machine has answered than at first. Otherwise it keeps up with what has changed.
func (s *Session) recognise(r *remote.Runner, h host.Host) error {
	was, now := s.machine.Load(), s.sight(r, h)
	if was == nil || *was == now {
		return nil
	}
	back := comeback{booted: h.Booted, others: s.machines.otherNodeAt(now, s.Node.Name)}
	if into := s.rebootsInto.Load(); into != nil {
		back.wanted = (*into)[max(0, slices.Index(*into, h.Booted))]
	}
	if s.Node.Expect.MachineID != "" {
		back.fixedBy = "the node has expect.machineId; remove that if the id changes with each boot"
	} else if s.Planned != "" {
		back.fixedBy = "the plan has the old id; reboot a host whose id changes with each boot without a plan file or --ask"
	}
	if other := stranger(*was, now, back); other != nil {
		return other
	}
	s.machine.Store(&now)
	s.machines.moved(s.Node.Name, *was, now)
	r.Renamed(was.MachineID, now.MachineID)
	return nil
}
