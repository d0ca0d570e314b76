package session

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// Resume reads a host that was probed earlier. If the connection is closed or lost, it makes one attempt at a new one. It
// fails if another machine answers, and leaves no connection open in that case.
func (s *Session) Resume(ctx context.Context, script remote.Script) (h host.Host, err error) {
	if s.Alive() {
		h, err = s.Read(ctx, script)
		if !remote.IsLost(err) || ctx.Err() != nil {
			return h, err
		}
	}
	s.Close()
	_, _, err = s.open(ctx)
	if err == nil && s.Remote.HasPassword() { // which no other machine may get
		err = s.vet(ctx, s.Remote)
	}
	if err == nil {
		h, err = s.settleUser(ctx, func() (host.Host, error) { return s.Read(ctx, script) })
	}
	if err != nil {
		s.Close()
	}
	return h, err
}

// MayNeedTouch reports whether a new connection may ask the operator to touch a security key.
func (t *Target) MayNeedTouch(ctx context.Context) bool {
	return t.Identity != nil && !t.Here() && t.Identity.MayNeedTouch(ctx)
}
