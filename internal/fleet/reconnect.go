package fleet

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

const (
	// readAttempts is how often a host is read whose connection is lost meanwhile.
	readAttempts = 3
	// reconnectLimit bounds the tries to replace a connection that was lost before the host was
	// changed. There is nothing to find out then, so a host that is down holds up nobody for long.
	reconnectLimit = 30 * time.Second
)

// otherMachineError says that another machine answers than the one that was probed first.
type otherMachineError struct{ now, first string }

func (e *otherMachineError) Error() string {
	return fmt.Sprintf("its machine id is %s, and was %s at the first probe", orUnreadable(e.now), orUnreadable(e.first))
}

// sameMachine returns an [otherMachineError] if the host has shown another id before.
func (a *access) sameMachine(id string) error {
	if a.machine != "" && id != a.machine {
		return &otherMachineError{id, a.machine}
	}
	return nil
}

// retry does something that only reads the host. If the connection is lost meanwhile, it replaces
// the connection and tries again. An answer can be lost before ssh notices that the connection is.
func (a *access) retry(ctx context.Context, read func() error) error {
	err := read()
	for try := 1; remote.IsLost(err) && try < readAttempts && ctx.Err() == nil; try++ {
		if err = a.reconnect(ctx); err == nil {
			err = read()
		}
	}
	return err
}

// reread reads the host, over a new connection if this one is lost.
func (a *access) reread(ctx context.Context, script remote.Script) (now host.Host, err error) {
	err = a.retry(ctx, func() (err error) {
		now, err = a.read(ctx, script)
		return err
	})
	return now, err
}

// vet makes sure that a later connection leads to the machine that was probed. Two machines can share an address and a
// host key.
func (a *access) vet(ctx context.Context, r *remote.Runner) error {
	if a.machine == "" {
		return nil
	}
	_, err := a.readOver(ctx, r, identifying)
	if onlyRootKnows(r, err) {
		_, err = a.readOver(ctx, r, identifyingRoot)
	}
	return err
}

// onlyRootKnows reports whether err says no more than that the login user saw no machine id. Perhaps only root may read it.
func onlyRootKnows(r *remote.Runner, err error) bool {
	other, ok := errors.AsType[*otherMachineError](err)
	return ok && other.now == "" && r.Elevates()
}

// identifying is a script that asks a host who it is, and little else.
var identifying = remote.Script{Doing: "asking the host who it is", Text: probe.Identify, AsLogin: true}

// identifyingRoot also shows that the login becomes root.
var identifyingRoot = remote.Script{Doing: identifying.Doing, Text: identifying.Text}

// reconnect replaces a lost connection. It doesn't try again after a refused host key or login, or another machine.
func (a *access) reconnect(ctx context.Context) error {
	limit := reconnectLimit
	if given := a.fleet.Limits.Reconnect; given > 0 {
		limit = min(limit, given)
	}
	// A try that is under way has its own limits: some hosts take minutes to let anybody in.
	began := time.Now()
	err := remote.Reconnect(ctx, a.remote, func(err error) bool { return remote.IsLost(err) && time.Since(began) < limit })
	if _, other := errors.AsType[*otherMachineError](err); err == nil || other {
		a.reconnects++
		a.lost = true
	}
	return err
}

// reconnectsNote says how often a lost connection was replaced since the last such note.
func (a *access) reconnectsNote() []string {
	n := a.reconnects
	if a.reconnects = 0; n == 0 {
		return nil
	}
	return []string{"the connection was lost and made again" + times(n)}
}

// times ends a sentence about something that happened n times.
func times(n int) string {
	if n == 1 {
		return ""
	}
	return fmt.Sprintf(", %d times", n)
}

// sameHost is the host for work that can start again over a new connection, which leads to the same
// machine.
type sameHost struct{ *access }

func (s sameHost) Run(ctx context.Context, script remote.Script) error {
	return s.remote.Run(ctx, script)
}
func (s sameHost) Reopen(ctx context.Context) error { return s.reconnect(ctx) }
