package script

import (
	"context"
	"errors"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
)

// hangingLogin is a connection whose test login hangs until the operator presses Ctrl-C.
type hangingLogin struct {
	remote.Connection
	interrupt context.CancelFunc
}

func (c hangingLogin) Login(context.Context) (remote.Connection, error) {
	c.interrupt()
	return nil, errors.New("ssh was stopped")
}

func TestInterruptedLoginHasNotSucceeded(t *testing.T) {
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	runner := remote.New(hangingLogin{interrupt: interrupt}, remote.Settings{})
	profiles := Profiles{&profile.Work{Session: &session.Session{Remote: runner}}}
	if failure := profiles.TestLogin(ctx); failure == nil || !failure.Interrupted {
		t.Errorf("got %+v, want an interrupted login", failure)
	}
}
