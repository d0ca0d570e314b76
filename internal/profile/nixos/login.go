package nixos

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
)

// freshLogin proves that people can still log in to a host after its activation. It takes ten round trips, so
// the host is read meanwhile. It begins when the services are steady; with --confirm-timeout 0 already before.
type freshLogin struct {
	ctx context.Context
	end context.CancelFunc
	try func(context.Context) (activate.Answer, error)
	// once says that a login counts whenever it began: the host waits for one.
	once bool

	mu     sync.Mutex
	last   *loginTry // nil before the first one
	trying conc.WaitGroup
}

// loginTry is one login. done is closed when it has ended with answer and err.
type loginTry struct {
	cancel context.CancelFunc
	done   chan struct{}
	answer activate.Answer
	err    error
}

// newLogin prepares the login after a run. The caller must call close.
func newLogin(ctx context.Context, way activate.FreshLogin, r activate.Run) *freshLogin {
	ctx, end := context.WithCancel(ctx)
	return &freshLogin{
		ctx: ctx, end: end, once: r.Confirm > 0,
		try: func(ctx context.Context) (activate.Answer, error) { return activate.Confirm(ctx, way, r) },
	}
}

// begin starts a login. One that began earlier proves less, and is given up.
func (l *freshLogin) begin() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.last != nil {
		if l.once {
			return
		}
		l.last.cancel()
	}
	ctx, cancel := context.WithCancel(l.ctx)
	t := &loginTry{cancel: cancel, done: make(chan struct{}), err: errors.New("the login did not end")}
	l.last = t
	l.trying.Go(func() {
		defer close(t.done)
		defer cancel()
		t.answer, t.err = l.try(ctx)
	})
}

// current is the last login, which begins now at the latest.
func (l *freshLogin) current() *loginTry {
	if l.latest() == nil {
		l.begin()
	}
	return l.latest()
}

// wait returns how the host answered the last login.
func (l *freshLogin) wait() (activate.Answer, error) {
	t := l.current()
	<-t.done
	return t.answer, t.err
}

// usualLogin is how long a login may take before the operator reads that we wait for it.
const usualLogin = 5 * time.Second

// endsWithin reports whether the last login ends in this time.
func (l *freshLogin) endsWithin(limit time.Duration) bool {
	select {
	case <-l.current().done:
		return true
	case <-time.After(limit):
		return false
	}
}

func (l *freshLogin) latest() *loginTry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.last
}

// close gives up a login that is still under way.
func (l *freshLogin) close() {
	l.end()
	l.trying.Wait()
}
