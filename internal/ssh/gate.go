package ssh

import (
	"context"
	"net"
	"strconv"
	"sync"
)

// crowd is how many logins go through one gate at once. An sshd of its own settings
// begins to refuse at ten (MaxStartups), and others log in, too.
const crowd = 8

// gate limits how many logins of a run begin at the same sshd at once, such as a jump host's.
// sshd refuses more of them (MaxStartups) with the message that a dead host causes, too. So a
// login that fails among others is tried again alone.
type gate struct {
	mu sync.Mutex
	// in are those under way. waiting is how many would like to begin, urgent how many
	// of the others let nobody else begin.
	in              map[*visit]bool
	waiting, urgent int
	alone           bool // the login under way must stay alone
	// changed is closed and replaced whenever any of this changes.
	changed chan struct{}
}

// visit is one login at a gate.
type visit struct {
	gate *gate
	// crowded is whether another one was under way at any time of it.
	crowded bool
}

// gate is the one for an identity: that of its first jump host, of its proxy's
// command, or of the host itself.
func (c *Client) gate(id *Identity) *gate {
	g, _ := c.gates.LoadOrStore(id.dialer().gateway(), &gate{in: map[*visit]bool{}, changed: make(chan struct{})})
	return g.(*gate)
}

// gateway names what a connection to the node first connects to.
func (d dialer) gateway() string {
	if len(d.Hops) > 0 {
		return net.JoinHostPort(d.Hops[0].Host, strconv.Itoa(d.Hops[0].Port))
	}
	if command := d.Effective.Given("proxycommand"); command != "" {
		return command
	}
	return net.JoinHostPort(d.Effective.Get("hostname"), d.Effective.Get("port"))
}

// change wakes those who wait; mu is held.
func (g *gate) change() {
	close(g.changed)
	g.changed = make(chan struct{})
}

// wait waits until free says so; mu is held, but not meanwhile.
func (g *gate) wait(ctx context.Context, free func() bool) error {
	for !free() {
		changed := g.changed
		g.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		g.mu.Lock()
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
	}
	return nil
}

// visit begins a login; mu is held.
func (g *gate) visit() *visit {
	v := &visit{gate: g, crowded: len(g.in) > 0}
	for other := range g.in {
		other.crowded = true
	}
	g.in[v] = true
	g.change()
	return v
}

// enter begins a login among others, once there is room. One that is urgent doesn't wait.
func (g *gate) enter(ctx context.Context, urgent bool) (*visit, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if urgent {
		return g.visit(), nil
	}
	g.waiting++
	err := g.wait(ctx, func() bool { return len(g.in) < crowd && g.urgent == 0 && !g.alone })
	g.waiting--
	if err != nil {
		g.change()
		return nil, err
	}
	return g.visit(), nil
}

// only begins a login beside which there is none. One that is urgent waits for those
// that are under way, any other for all that would like to begin, too: who is tried
// again because the host is dead must not keep the others waiting.
func (g *gate) only(ctx context.Context, urgent bool) (*visit, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if urgent {
		g.urgent++
	}
	err := g.wait(ctx, func() bool {
		return len(g.in) == 0 && (urgent || g.waiting == 0 && g.urgent == 0)
	})
	if urgent {
		g.urgent--
	}
	if err != nil {
		g.change()
		return nil, err
	}
	g.alone = true
	return g.visit(), nil
}

// leave ends a login, and reports whether there were others meanwhile.
func (v *visit) leave() (crowded bool) {
	g := v.gate
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.in, v)
	if len(g.in) == 0 {
		g.alone = false
	}
	g.change()
	return v.crowded
}
