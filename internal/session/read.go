package session

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Reading is a script that reads the host's state.
func Reading(text string) remote.Script {
	return remote.Script{Doing: "reading the host's state", Text: text}
}

// Identifying is a script that asks a host who it is, and little else. As root it also shows that the login becomes root.
func Identifying(asRoot bool) remote.Script {
	return remote.Script{Doing: "asking the host who it is", Text: probe.Identify, AsLogin: !asRoot}
}

// Probe reads the host and compares it with what the node expects. A host that has answered and is not the node's own
// comes with a failure.
func (s *Session) Probe(ctx context.Context, script remote.Script) (*host.Host, *cause.Failure) {
	var h host.Host
	err := s.Retry(ctx, func() (err error) {
		h, err = s.Meet(ctx, script)
		return err
	})
	if err != nil {
		return nil, s.Explain(ctx, err)
	}
	s.probed, s.lost = true, false
	// The id of a refused host stays out of account: it belongs to another node, whose fault this is not.
	if err = s.ruledOut(h); err == nil {
		err = s.claimed(ctx, h)
	}
	if err == nil && h.MachineID != "" {
		s.machines.answered(s.sight(s.Remote, h), s.candidate())
	}
	return &h, s.Explain(ctx, err)
}

// Meet is a first reading, whose machine must answer from then on. A host that is not the expected one gets no password,
// and no digests from which it could guess secrets: the result then only says who it is.
func (s *Session) Meet(ctx context.Context, script remote.Script) (host.Host, error) {
	meet := func(script remote.Script) (host.Host, error) {
		h, err := s.Read(ctx, script)
		if h.MachineID != "" {
			s.machine.CompareAndSwap(nil, new(s.sight(s.Remote, h)))
		}
		return h, err
	}
	confides := s.Remote.HasPassword() || len(s.Node.Secrets) > 0
	if confides && (s.Node.Expect != (nodemap.Expect{}) || !s.Node.Taken.Empty() || s.Planned != "") {
		h, err := meet(Identifying(false))
		// Before the first full answer, the known id is one that the login user has seen.
		hidden := s.probed && onlyRootKnows(s.Remote, err)
		if err != nil && !hidden || s.ruledOut(h) != nil {
			return h, err
		}
	}
	return s.settleUser(ctx, func() (host.Host, error) { return meet(script) })
}

// ruledOut says why the map or the applied plan rule this host out for the node. It needs only what the login user can read.
func (s *Session) ruledOut(h host.Host) error {
	if why := cmp.Or(unexpected(h, s.Node.Expect), s.Node.Taken.Refusal(h.MachineID, h.HostKeys...), s.ledBack(h)); why != "" {
		return &cause.Failure{Class: cause.OtherMachine, Text: message.Of(why)}
	}
	if s.Planned != "" && h.MachineID != "" && h.MachineID != s.Planned {
		return &cause.Failure{Class: cause.NotAsPlanned, Text: message.Of(fmt.Sprintf("its machine id is %s (in the plan: %s)", h.MachineID, s.Planned))}
	}
	return nil
}

// unexpected says how a host differs from what its node expects; empty when it doesn't.
func unexpected(h host.Host, want nodemap.Expect) string {
	var wrong []string
	if want.MachineID != "" && h.MachineID != want.MachineID {
		wrong = append(wrong, fmt.Sprintf("its machine id is %s, expected %s", cmp.Or(h.MachineID, "unreadable"), want.MachineID))
	}
	if want.HostName != "" && h.HostName != want.HostName {
		wrong = append(wrong, fmt.Sprintf("its host name is %s, expected %s", cmp.Or(h.HostName, "unreadable"), want.HostName))
	}
	return strings.Join(wrong, "; ")
}

// ledBack refuses a local node of another machine whose address, such as localhost, has led to this one.
func (s *Session) ledBack(h host.Host) string {
	if id := s.Identity; id != nil && id.NotHere != "" && local.This().Is(h.MachineID, h.BootID) {
		return s.Node.Host + " leads to this machine, but " + id.NotHere
	}
	return ""
}

// Read runs a script that describes the host. It fails if another machine answers than at first.
// A host that remembers lost containers or guests is also asked what has become of them.
func (s *Session) Read(ctx context.Context, script remote.Script) (host.Host, error) {
	h, err := s.readOver(ctx, s.Remote, script)
	if err == nil && h.Guests.Remembers() && h.Guests.Now == nil {
		h.Guests.Now, _ = s.ListGuests(ctx, nil) // without an answer, they count as down
	}
	return h, err
}

// guestsLimit is how long a host may take to list its containers and guests.
const guestsLimit = time.Minute

// ListGuests reads the containers and guests, and which of these services run compose. It makes no new connection.
func (s *Session) ListGuests(ctx context.Context, services []string) (*guests.Inventory, error) {
	h, err := s.readOver(ctx, s.Remote, remote.Script{Doing: "listing the containers and guests", Text: probe.Guests(services), Timeout: guestsLimit})
	if err != nil {
		return nil, err
	}
	return h.Guests.Now, nil
}

// Reread is Read, over a new connection if this one is lost.
func (s *Session) Reread(ctx context.Context, script remote.Script) (now host.Host, err error) {
	err = s.Retry(ctx, func() (err error) {
		now, err = s.Read(ctx, script)
		return err
	})
	return now, err
}

var thisMachine = sync.OnceValue(local.This)

func (s *Session) readOver(ctx context.Context, r *remote.Runner, script remote.Script) (host.Host, error) {
	var out bytes.Buffer
	script.Output = &out
	if len(s.Node.Taken.Keys) > 0 {
		script.Text = probe.HostKeys + script.Text
	}
	if err := r.Run(ctx, script); err != nil {
		return host.Host{}, err
	}
	h, err := host.Parse(out.Bytes())
	switch newer, isNewer := errors.AsType[*host.NewerStateError](err); {
	case isNewer:
		return host.Host{}, newer
	case err != nil:
		return host.Host{}, &remote.Error{Kind: remote.Noise, Doing: script.Doing, Words: err.Error(), Printed: err.Error()}
	}
	h.IsDeployer = thisMachine().RunsOn(h.MachineID, h.BootID, h.Container != "")
	if h.IsDeployer {
		h.DeployerService = local.Service()
	}
	return h, s.recognise(r, h)
}
