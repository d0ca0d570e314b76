package elevate

import (
	"io"
	"sync"
	"sync/atomic"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/secret"
)

// password is that of one stage on one host. Hosts lock an account after a few wrong passwords, so it is sent a second
// time only if the host has accepted it.
type password struct {
	text secret.Secret
	// first is held during a try of a password that is not proven yet.
	first  chan struct{}
	proven atomic.Bool
	// spent is why it is not sent any more.
	spent atomic.Pointer[remote.Error]
}

func newPassword(text secret.Secret) *password {
	return &password{text: text, first: make(chan struct{}, 1)}
}

// result is how a try ended.
type result int

const (
	accepted result = iota
	rejected
	// undecided is a try whose end nobody saw.
	undecided
)

func (p *password) usable() bool { return !p.text.IsZero() && p.spent.Load() == nil }

// supply is the state of the password, as stage.sh calls it.
func (p *password) supply() string {
	switch {
	case p.text.IsZero():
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
	case p.first <- struct{}{}:
	case <-ended:
		return nil
	}
	release := sync.OnceFunc(func() { <-p.first })
	if !p.usable() {
		release()
		return nil
	}
	if p.proven.Load() {
		release()
	}
	_, _ = io.WriteString(to, p.text.Reveal()+"\n") // if this fails, the session ends
	return func(r result, why *remote.Error) {
		defer release()
		switch {
		case r == accepted:
			p.proven.Store(true)
		case r == rejected || !p.proven.Load():
			final := *why
			final.Final = true
			p.spent.CompareAndSwap(nil, &final)
		}
	}
}
