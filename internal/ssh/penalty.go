package ssh

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Since OpenSSH 9.8, sshd adds these to the penalty of an address for each connection that ends without a login. The
// penalty runs down with the clock, and one above 15 s blocks the address (srclimit.c; PerSourcePenalties in servconf.c).
const (
	authFail = 5 * time.Second // a login was tried
	noAuth   = time.Second     // none was
)

// penalty is our account of what one sshd holds against this machine. It is kept for every server, because none says
// whether it counts.
type penalty struct {
	mu sync.Mutex
	// ends is when nothing is left of it.
	ends time.Time
}

// weighed is what we book for a penalty. The surplus lets sshd's account run down, which leaves room for the
// operator's own ssh and for the next run.
func weighed(d time.Duration) time.Duration { return d * 3 / 2 }

func (p *penalty) add(now time.Time, d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ends.Before(now) {
		p.ends = now
	}
	p.ends = p.ends.Add(weighed(d))
}

// pause is how long the next connection must wait. One refusal delays nothing.
func (p *penalty) pause(now time.Time) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(0, p.ends.Sub(now.Add(weighed(authFail))))
}

func (p *penalty) wait(ctx context.Context) error {
	for d := p.pause(time.Now()); d > 0; d = p.pause(time.Now()) {
		if !wait.For(ctx, d) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// penalties are the accounts at the node's sshd, which all its addresses share, and at what leads there.
func (d dialer) penalties() (node, way *penalty) {
	account := func(name string) *penalty {
		p, _ := d.client.penalties.LoadOrStore(name, &penalty{})
		return p.(*penalty)
	}
	first := cmp.Or(d.first, d.Identity)
	address := net.JoinHostPort(first.Effective.Get("hostname"), first.Effective.Get("port"))
	if first.dialer().gateway() != address {
		address = first.dialer().gateway() + " " + first.Settings.Host + " " + address
	}
	if len(d.Hops) == 0 {
		return account(address), account(address)
	}
	return account(address), account(d.gateway())
}

// paced makes a connection to the node as soon as its failure can't get this machine blocked.
func (d dialer) paced(ctx context.Context, doing string, connect func() *remote.Error) *remote.Error {
	node, way := d.penalties()
	for _, p := range []*penalty{node, way} {
		if err := p.wait(ctx); err != nil {
			return &remote.Error{Kind: remote.Unreachable, Doing: doing, Words: "pausing after failed logins, so that the host doesn't block this machine", Cause: err, Awake: true}
		}
	}
	failed := connect()
	if failed == nil {
		return nil
	}
	at := way
	if d.witness().sawKey() {
		at = node
	}
	switch {
	case failed.Kind == remote.HostKeyRefused:
		at.add(time.Now(), noAuth)
	case failed.Kind == remote.LoginRefused, d.witness().sawKey():
		at.add(time.Now(), authFail)
	case failed.Awake:
		at.add(time.Now(), noAuth)
	}
	return failed
}

// recall keeps a refusal until the next login. A host that blocks us afterwards, as fail2ban does, seems to be down. So
// such a failure names the refusal.
func (d dialer) recall(failed *remote.Error) *remote.Error {
	switch refusal := d.refusal.Load(); {
	case failed == nil:
		d.refusal.Store(nil)
	case failed.Kind == remote.LoginRefused:
		d.refusal.CompareAndSwap(nil, failed)
	case failed.Kind == remote.Unreachable && refusal != nil:
		both := *failed
		if both.Words = refusal.Words + "\nafter that: " + failed.Words; failed.Cause != nil {
			both.Words = "before that: " + refusal.Words
		}
		return &both
	}
	return failed
}

// scoutLead is how long the first login through a jump host goes alone. A refusal comes sooner, and a dead node must
// not hold up the others.
const scoutLead = 3 * time.Second

// scout is a login that finds out for all nodes whether their jump hosts let us in. Four refusals at once would get
// this machine blocked there.
type scout struct {
	began time.Time
	done  chan struct{}
	// Read these after done is closed. refusal is nil unless a jump host has refused the login.
	ended   time.Time
	refusal *remote.Error
}

// scouted logs in, unless a jump host on the way has just refused the same login for another node.
func (d dialer) scouted(ctx context.Context, doing string, login func() *remote.Error) *remote.Error {
	if len(d.Hops) == 0 {
		return login()
	}
	way := fmt.Sprint(d.Hops, d.Settings.ClientConfig)
	for {
		own := &scout{began: time.Now(), done: make(chan struct{})}
		stored, follows := d.client.scouts.LoadOrStore(way, own)
		if !follows {
			failed := login()
			if own.ended = time.Now(); failed != nil && (failed.Known.Kind == cause.JumpRefuses || failed.Known.Kind == cause.JumpKeyLocked) {
				own.refusal = failed
			}
			close(own.done)
			return failed
		}
		ahead := stored.(*scout)
		select {
		case <-ahead.done:
		default:
			select {
			case <-ahead.done:
			case <-time.After(time.Until(ahead.began.Add(scoutLead))):
				return login()
			case <-ctx.Done():
				return &remote.Error{Kind: remote.Unreachable, Doing: doing, Words: "waiting for other logins", Cause: context.Cause(ctx)}
			}
		}
		switch {
		case ahead.refusal == nil:
			return login()
		case time.Since(ahead.ended) < weighed(authFail):
			same := *ahead.refusal
			same.Doing = doing
			return &same
		}
		d.client.scouts.CompareAndDelete(way, ahead)
	}
}
