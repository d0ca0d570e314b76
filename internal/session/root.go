package session

import (
	"context"
	_ "embed"
	"errors"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file decides whether a session uses its node's elevation. That is settled by the first reading over a connection, so
// a deploy that has begun as root never continues as the login user.

//go:embed trusted.sh
var trustedScript string

// What a session has settled on.
const (
	undecided int32 = iota
	settledOnRoot
	settledOnLoginUser
)

func (s *Session) rootNeed() nodemap.RootNeed {
	if s.rules.RootNeed == nil {
		return nodemap.RootRequired
	}
	login, _ := s.Login()
	return s.rules.RootNeed(s.Node, login)
}

// Elevation is how the node's user becomes root, as records show it; empty if it doesn't, or if that still depends on the
// host's store. Any goroutine may ask.
func (s *Session) Elevation() string {
	if s.Identity == nil || s.Identity.Settings.Remote.Elevator == nil {
		return ""
	}
	need, settled := s.rootNeed(), s.user.Load()
	expected := need == nodemap.RootRequired || need == nodemap.RootPreferred
	if settled == settledOnRoot || (settled == undecided && expected) {
		return s.Node.Elevate.String()
	}
	return ""
}

// RootRefusal is why the session goes without root although it has tried to become root; nil if that is not so.
func (s *Session) RootRefusal() *cause.Failure {
	if s.rootRefusal == nil {
		return nil
	}
	return &cause.Failure{Class: cause.NotRoot, Text: message.Of(s.rootRefusal), Cause: cause.Of(s.rootRefusal)}
}

// RootNote says that the session has become root, or has not, where only the host could decide that; empty otherwise.
func (s *Session) RootNote() message.Text {
	if s.rootRefusal != nil {
		return s.rootRefusal.Refusal.FirstLine().After("continuing without root: ")
	}
	if s.user.Load() == settledOnRoot && s.rootNeed() == nodemap.RootUnlessTrusted {
		login, _ := s.Login()
		return message.Of("using " + s.Elevation() + ", because " + login + " is not in the host's trusted-users")
	}
	return nil
}

// NeededRoot is the [Session.RootRefusal] if a copy has failed for lack of root; nil otherwise.
func (s *Session) NeededRoot(err error) *cause.Failure {
	unsigned, ok := errors.AsType[*closure.UnsignedError](err)
	refusal := s.RootRefusal()
	if !ok || refusal == nil {
		return nil
	}
	refusal.Text = message.Of(refusal.Text, "\nonly the copy needs root, because "+unsigned.User+" is not in the host's trusted-users; --build-on-target needs neither")
	return refusal
}

// settleUser makes the first reading over a connection, as root only where the node needs that.
func (s *Session) settleUser(ctx context.Context, read func() (host.Host, error)) (host.Host, error) {
	need := s.rootNeed()
	if need == nodemap.RootRequired || !s.Remote.Elevates() || s.user.Load() != undecided {
		return read()
	}
	if need == nodemap.RootUnlessTrusted {
		var answer strings.Builder
		script := remote.Script{Doing: "asking whether the host's store trusts the login user", Text: shell.WithoutComments(trustedScript), Output: &answer, AsLogin: true}
		if err := s.Remote.Run(ctx, script); err != nil {
			return host.Host{}, err
		}
		if strings.TrimSpace(answer.String()) == "trusted" {
			need = nodemap.RootUnneeded
		}
	}
	if need != nodemap.RootUnneeded {
		h, err := read()
		if err == nil {
			s.user.Store(settledOnRoot)
		}
		failed, ok := errors.AsType[*remote.Error](err)
		if !ok || failed.Kind != remote.ElevationRefused {
			return h, err
		}
		s.rootRefusal = failed
	}
	s.Remote.DropElevation()
	s.user.Store(settledOnLoginUser)
	return read()
}
