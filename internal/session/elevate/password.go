package elevate

import (
	"io"
	"sync/atomic"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
)

// password is that of one stage on one host. Hosts lock an account after a few wrong passwords, so it is sent a second
// time only if the host has accepted it.
type password struct {
	vault.Password
	// turn is held during a try, and guards wasLate.
	turn    chan struct{}
	wasLate bool
	proven  atomic.Bool
	retried atomic.Bool
	// spent is why it is not sent any more.
	spent atomic.Pointer[remote.Error]
}

func newPassword(given vault.Password) *password {
	return &password{Password: given, turn: make(chan struct{}, 1)}
}

// result is how a try ended.
type result int

const (
	accepted result = iota
	rejected
	// late is a try without an end in time: the program asks something else, or the connection is frozen.
	late
	// unseen is a try that something else has ended.
	unseen
)

func (p *password) usable() bool { return !p.Text.IsZero() && p.spent.Load() == nil }

func (p *password) mayRetry() bool {
	return p.spent.Load() != nil && p.proven.Load() && !p.retried.Load()
}

// retry makes the password usable again, if it may be. Like a new one, it is spent by any try that doesn't succeed.
func (p *password) retry() {
	if p.mayRetry() && p.retried.CompareAndSwap(false, true) {
		p.proven.Store(false)
		p.spent.Store(nil)
	}
}

// supply is the state of the password, as stage.sh calls it.
func (p *password) supply() string {
	switch {
	case p.Text.IsZero():
		return "none"
	case p.usable():
		return "usable"
	}
	return "spent"
}

// send sends the password, and returns the function that the caller must call with the result. It returns nil if the
// password is not usable, or if ended was closed while it waited for another try.
func (p *password) send(to io.Writer, ended <-chan struct{}) func(result, *remote.Error) {
	select {
	case p.turn <- struct{}{}:
	case <-ended:
		return nil
	}
	if !p.usable() {
		<-p.turn
		return nil
	}
	_, _ = io.WriteString(to, p.Text.Reveal()+"\n") // if this fails, the session ends
	return func(r result, why *remote.Error) {
		switch {
		case r == accepted:
			p.proven.Store(true)
		case r == rejected || r == late && p.wasLate || !p.proven.Load():
			final := *why
			final.Final = true
			p.spent.CompareAndSwap(nil, &final)
		}
		p.wasLate = r == late
		<-p.turn
	}
}
