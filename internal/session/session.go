// Package session is the one way into a node's host, for every verb. It connects, reads the host, replaces a lost
// connection, and makes sure that the machine that answers is the one that the node means, and stays so.
package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Rules hold for all sessions of a run.
type Rules struct {
	// Open connects to a node by another way than SSH; nil means SSH.
	Open func(context.Context, nodemap.Node) (remote.Connection, error)
	// RequirePins refuses nodes without a pinned host key, or whose pin a setting weakens.
	RequirePins bool
	// Owners, if not nil, refuses a host that is another node's machine.
	Owners *Owners
	// RootNeed says whether a node needs its elevation; nil means that all do.
	RootNeed func(n nodemap.Node, login string) nodemap.RootNeed
}

// Target is a node, and the way to its host.
type Target struct {
	Node nodemap.Node
	// Identity is nil for a node that didn't evaluate, and with [Rules.Open].
	Identity *ssh.Identity
	// Planned is the machine id that the applied plan has for the node; empty if there is none.
	Planned string
	// FirstTry says that the run has not looked for offline hosts. If a host answers and is gone later, this run may have cut it off.
	FirstTry bool
	// Patience, if not 0, bounds the tries to replace a lost connection. Only a copy goes beyond [ReconnectLimit].
	Patience time.Duration
}

// Session is our stay on one host. One goroutine uses it at a time.
type Session struct {
	Target
	// Remote runs things on the host; nil without a connection.
	Remote *remote.Runner

	outage      time.Duration // see [Session.ExpectOutage]
	onOutage    func()
	rules       Rules
	machines    *machines
	position    int                            // in the list
	connection  atomic.Pointer[ssh.Connection] // the latest, also when it is closed; nil where none leads over SSH
	machine     atomic.Pointer[sighting]       // nil until the host has given a machine id
	rebootsInto atomic.Pointer[[]string]       // see [Session.Rebooting]
	probed      bool
	lost        bool // the connection was lost since the last probe, as when the host reboots
	reconnects  int
	user        atomic.Int32 // see [Session.settleUser]
	rootRefusal *remote.Error
}

// Sessions makes those of a run. They know of each other, because several nodes may lead to one machine.
func (r Rules) Sessions(targets ...Target) []*Session {
	all, shared := make([]*Session, len(targets)), newMachines()
	for i, t := range targets {
		all[i] = &Session{Target: t, rules: r, machines: shared, position: i}
		shared.nodes = append(shared.nodes, all[i].candidate())
	}
	return all
}

// Another is a session with the same host, over a connection of its own.
func (s *Session) Another() *Session {
	return &Session{Target: s.Target, rules: s.rules, machines: s.machines, position: s.position}
}

// Here reports whether the host is the machine that we run on, reached without ssh.
func (t *Target) Here() bool { return t.Identity != nil && t.Identity.Here != nil }

// Pinned reports whether the node has a pinned host key that no setting weakens.
func (t *Target) Pinned() bool {
	return t.Identity != nil && t.Identity.Pinned && len(t.Identity.Weakened) == 0
}

// Warnings name the settings that weaken the pinned host key. Every record of the node has them.
func (t *Target) Warnings() []string {
	if t.Identity == nil || len(t.Identity.Weakened) == 0 {
		return nil
	}
	return []string{"the pinned host key is weakened by " + strings.Join(t.Identity.Weakened, ", ")}
}

// Login is the user and the host that records name before there is a connection.
func (t *Target) Login() (user, host string) {
	switch {
	case t.Here():
		return t.Identity.Effective.Get("user"), "localhost"
	case t.Identity != nil && t.Node.SSH.User == "":
		return t.Identity.Effective.Get("user"), t.Node.Host
	}
	return t.Node.SSH.User, t.Node.Host
}

// Connect connects to the host, unless a rule forbids it. Where that fails, the notes may say why.
func (s *Session) Connect(ctx context.Context) (detail string, notes []string, failure *cause.Failure) {
	if why := s.Node.Refusal(false); why != "" {
		return "", nil, &cause.Failure{Class: cause.Forbidden, Text: message.Of(why), Cause: cause.Cause{Kind: cause.Unhonoured}}
	}
	detail, notes, err := s.open(ctx)
	if id := s.Identity; id != nil {
		if notes = slices.Concat(id.Notes, notes); err != nil && id.NotHere != "" {
			notes = append(notes, id.NotHere)
		}
	}
	failure = s.Explain(ctx, err)
	if way, ok := errors.AsType[*remote.Error](err); ok && way.Kind == remote.Unreachable && !way.Awake && s.Node.MaySkip && s.FirstTry {
		failure.Class, failure.Cause = cause.Offline, cause.Cause{}
	}
	if s.missedThisMachine(failure) {
		failure.Cause = cause.Cause{Kind: cause.OwnMachine}
	} else if failure != nil && s.Identity != nil {
		notes = s.Identity.ExplainFirstLogin(failure, notes)
		if note := s.Identity.FailedLoginNote(s.Node.SSHD, failure); note != "" {
			notes = append(notes, note)
		}
	}
	return detail, notes, failure
}

// missedThisMachine reports whether ssh has failed to get into a node that has this machine's name, and no other address.
func (s *Session) missedThisMachine(failure *cause.Failure) bool {
	if failure == nil || s.Identity == nil || !strings.EqualFold(s.Identity.Effective.Get("hostname"), s.Node.Name) {
		return false
	}
	unreached := slices.Contains([]cause.Kind{cause.PortClosed, cause.UnknownName, cause.NoAnswer}, failure.Cause.Kind)
	return (unreached || failure.Class == cause.LoginRefused) && local.This().HasNameOf(s.Node)
}

func (s *Session) open(ctx context.Context) (detail string, notes []string, err error) {
	use := func(c remote.Connection, settings remote.Settings) {
		s.Remote = remote.New(c, settings)
		s.Remote.Vet(s.vet)
		s.user.Store(undecided)
		s.rootRefusal = nil
	}
	switch id := s.Identity; {
	case s.rules.RequirePins && !s.Here() && !s.Pinned():
		why := "the host key is not pinned"
		if id != nil && id.Pinned {
			why = "the host key is " + id.Trust()
		} else if id != nil {
			why += ", but " + id.Trust()
		}
		return "", nil, &cause.Failure{Class: cause.NotPinned, Text: message.Of(why)}
	case s.rules.Open != nil:
		c, err := s.rules.Open(ctx, s.Node)
		if err != nil {
			return "", nil, err
		}
		use(c, remote.Settings{})
		return "connected", nil, nil
	case s.Here():
		use(id.Here, id.Settings.Remote)
		return "this machine, without ssh", nil, nil
	}
	c, err := s.Identity.Connect(ctx)
	if err != nil {
		return "", nil, err
	}
	use(c, s.Identity.Settings.Remote)
	s.connection.Store(c)
	if detail = "connected"; c.Address() != "" {
		detail += " to " + c.Address()
	}
	return detail + ", host key " + s.Identity.Trust(), c.Notes, nil
}

// Alive reports whether there is a connection that is not known to be lost.
func (s *Session) Alive() bool { return s.Remote != nil && s.Remote.Alive() }

// Close ends the connection.
func (s *Session) Close() {
	if s.Remote != nil {
		s.Remote.Close()
	}
	s.Remote = nil
}

// Address is the one that answered last, if the node has several. Any goroutine may ask.
func (s *Session) Address() string {
	if c := s.connection.Load(); c != nil {
		return c.Address()
	}
	return ""
}

// slowLogin is how long a host may take from the first packet to its first answer
// before a note says so. A logind that hangs takes 25 s or two minutes.
const slowLogin = 10 * time.Second

// SlowLogin is the note about a login that took long; empty if it didn't.
func (s *Session) SlowLogin() string {
	if c := s.connection.Load(); c != nil && c.LoginTime+s.Remote.FirstAnswer() >= slowLogin {
		return fmt.Sprintf("slow login: %.0f s until the host's first answer", (c.LoginTime + s.Remote.FirstAnswer()).Seconds())
	}
	return ""
}

var classes = map[remote.Kind]cause.Class{
	remote.HostKeyRefused: cause.KeyRefused, remote.LoginRefused: cause.LoginRefused,
	remote.ElevationRefused: cause.NotRoot, remote.Noise: cause.BadAnswer,
}

// Explain describes an error of work on this host for the judge; nil for none.
func (s *Session) Explain(ctx context.Context, err error) *cause.Failure {
	if known, ok := errors.AsType[*cause.Failure](err); ok || err == nil {
		return known
	}
	if refusal := s.NeededRoot(err); refusal != nil {
		return refusal
	}
	f := &cause.Failure{Text: message.Of(err), Cause: cause.Of(err), Lost: remote.IsLost(err), Interrupted: ctx.Err() != nil}
	way, connection := errors.AsType[*remote.Error](err)
	limit, tooLong := errors.AsType[*remote.LimitError](err)
	_, f.Exited = errors.AsType[*remote.ExitError](err)
	f.Connection, f.Unanswered = connection, tooLong && limit.Late
	switch taken, isTaken := errors.AsType[*ssh.TakenError](err); {
	case isTaken:
		f.Class, f.Text, f.Cause = cause.OtherMachine, message.Of(s.Node.Taken.Refusal("", taken.Key)), cause.Cause{}
	case errors.As(err, new(*otherMachineError)):
		f.Class = cause.OtherMachine
	case connection && classes[way.Kind] != 0:
		f.Class = classes[way.Kind]
	case f.Exited || errors.As(err, new(*host.NewerStateError)) || tooLong && !connection:
		f.Class = cause.BadAnswer
	}
	return f
}
