package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// BuildHost is a machine that builds the systems of some nodes.
type BuildHost struct {
	// Node and Identity are the way there. The login user builds, and does not become root.
	Node     nodemap.Node
	Identity *ssh.Identity
	// For are the nodes. It must already have the system of a node without a derivation.
	For []nodemap.Node
	// Relay keeps the hosts from logging in there.
	Relay bool
}

// builtElsewhere is a node's system on a build host.
type builtElsewhere struct {
	on     *closure.BuildHost
	system closure.System
	err    error
}

// BuildOn has build hosts build side by side, before [Fleet.Run] or [Fleet.Plan], in which the nodes get their
// closures from there or end as build-failed. Gc roots protect the systems until release is called, which
// returns what could not be cleaned up.
func (f *Fleet) BuildOn(ctx context.Context, hosts []BuildHost, how closure.Build) (release func() error) {
	f.elsewhere = map[string]*builtElsewhere{}
	var builders []*builder
	for _, h := range hosts {
		b := &builder{BuildHost: h, run: f}
		// A fleet of its own, because it may be the machine of a node.
		b.fleet = &Fleet{Identities: map[string]*ssh.Identity{h.Node.Name: h.Identity}, RequirePins: f.RequirePins, Limits: f.Limits, Emit: f.emit}
		b.node, b.question = h.Node, identifying
		b.store = &closure.BuildHost{Name: h.Node.Name, Host: b}
		for _, n := range h.For {
			f.elsewhere[n.Name] = &builtElsewhere{on: b.store}
		}
		builders = append(builders, b)
	}
	var building conc.WaitGroup
	for _, b := range builders {
		building.Go(func() { b.work(ctx, how) })
	}
	building.Wait()
	return func() (left error) {
		for _, b := range builders {
			if b.store.Roots() != "" {
				if err := b.store.End(ctx); err != nil {
					left = errors.Join(left, fmt.Errorf("build host %s: %w; a later run removes what is left", b.node.Name, err))
				}
			}
			b.close()
		}
		return left
	}
}

// builder is a build host during a run.
type builder struct {
	BuildHost
	access
	run   *Fleet
	store *closure.BuildHost

	reopening sync.Mutex
}

// Run implements [closure.Builds]. It waits while another copy replaces the connection.
func (b *builder) Run(ctx context.Context, s remote.Script) error {
	b.reopening.Lock()
	way := b.remote // the lock is only a gate: the runner stays the same
	b.reopening.Unlock()
	return way.Run(ctx, s)
}

// Reopen implements [closure.Builds]. All copies notice a lost connection, and only the first may replace it.
func (b *builder) Reopen(ctx context.Context) error {
	b.reopening.Lock()
	defer b.reopening.Unlock()
	_, err := b.read(ctx, identifying)
	if remote.IsLost(err) && ctx.Err() == nil {
		err = b.reconnect(ctx)
	}
	return err
}

// work builds, and notes for each node how that went.
func (b *builder) work(ctx context.Context, how closure.Build) {
	began := time.Now()
	b.say(report.Progress{Begins: true})
	b.say(report.Progress{Text: "building on " + b.node.Name})
	notes, err := b.login(ctx)
	var failed map[string]error
	if err == nil {
		failed, err = b.build(ctx, how)
	}
	if err != nil {
		err = cause.Cause{Kind: cause.BuildHostFails, Subject: b.node.Name}.Mark(err)
	}
	built := 0
	for _, n := range b.For {
		e := b.run.elsewhere[n.Name]
		if e.err = cmp.Or(err, failed[n.Name]); e.err == nil {
			e.system, e.err = b.store.Inspect(ctx, n.Toplevel.String())
		}
		if e.err == nil {
			built++
			b.store.Built(append(b.needs(n), n.SystemNeed()))
		}
	}
	b.emit(report.Record{Phase: &report.Phase{
		Time: time.Now(), Name: report.Build, OK: err == nil, Seconds: time.Since(began).Seconds(), Notes: notes,
		Detail: fmt.Sprintf("%s has built %d of %d systems", b.node.Name, built, len(b.For)),
	}})
}

// login enters the build host as every verb enters a node's host.
func (b *builder) login(ctx context.Context) (notes []string, err error) {
	for _, phase := range []func(context.Context) outcome{b.connect, b.probe} {
		o := phase(ctx)
		if notes = append(notes, o.notes...); o.end != nil {
			return notes, errors.New(o.end.Reason)
		}
	}
	way := b.Identity
	for _, other := range b.Identity.Fallbacks {
		if other.Settings.Host == b.address() {
			way = other
		}
	}
	b.store.Address, b.store.Port, b.store.User = way.Effective.Get("hostname"), way.Effective.Get("port"), way.Effective.Get("user")
	b.store.HostKeys = b.Identity.Settings.HostKeys
	if b.Relay {
		b.store.Relay = "--build-host-relay"
	} else if _, unset := b.variable(ctx, "SSH_ORIGINAL_COMMAND"); !unset {
		// ForceCommand wins over the command of a key (sshd(8)), so a host's key could do all that ours can.
		b.store.Relay = "its sshd forces a command"
	} else {
		ends, _ := b.variable(ctx, "SSH_CONNECTION") // address and port of the client, then of the server
		if w := strings.Fields(ends); len(w) == 4 {
			b.store.Inner, _ = netip.ParseAddrPort(net.JoinHostPort(w[2], w[3])) // zero if it is none
		}
	}
	err = b.store.Begin(ctx)
	b.store.HostKeys = way.Vouched(b.store.HostKeys)
	return notes, err
}

// variable reads a variable of the login's own environment, which scripts don't get. unset is only true if the
// build host has said so.
func (b *builder) variable(ctx context.Context, name string) (value string, unset bool) {
	ctx, cancel := context.WithTimeout(ctx, reconnectLimit)
	defer cancel()
	out := child.Tail{Limit: keptOutput}
	status, err := b.remote.Exec(ctx, remote.Command{Doing: "reading " + name, Args: []string{"printenv", name}, Stdout: &out, Stderr: io.Discard})
	return out.Text(), err == nil && status == 1
}

// needs are what a node's steps need on its host.
func (b *builder) needs(n nodemap.Node) []nodemap.Need {
	if b.run.NoSteps {
		return nil
	}
	return n.HostNeeds()
}

// build sends the derivations and builds them all together. Its results are those of [flake.Builder.Build].
func (b *builder) build(ctx context.Context, how closure.Build) (map[string]error, error) {
	var inputs []nodemap.Need
	nodes := slices.Clone(b.For)
	for i, n := range nodes {
		nodes[i].Needs = b.needs(n)
		if inputs = append(inputs, nodes[i].Needs...); !n.DrvPath.IsZero() {
			inputs = append(inputs, n.SystemNeed())
		}
	}
	line := func(text string) { b.say(report.Progress{Text: text}) }
	meter := func(text string) { b.say(report.Progress{Text: b.node.Name + ": " + text, Meter: true}) }
	target := copyTarget{b.remote, b.connection, sameHost{&b.access}}
	if _, err := b.run.Copier.Supply(ctx, b.store, target, inputs, closure.Job{Progress: line, Meter: meter}); err != nil {
		return nil, fmt.Errorf("sending the derivations: %w", err)
	}
	lines := &report.Lines{Line: line}
	defer lines.Flush()
	return flake.Builder{
		Runner: b.store, Elsewhere: true, Roots: b.store.Roots(), Limit: how.Limit, Logs: how.Logs, Stderr: lines, Meter: meter,
	}.Build(ctx, nodes)
}

func (b *builder) say(p report.Progress) {
	p.Time, p.Phase = time.Now(), report.Build
	b.emit(report.Record{Progress: &p})
}

// buildHost is the build host that has the node's system; nil if there is none.
func (d *deployment) buildHost() *closure.BuildHost {
	if e := d.fleet.elsewhere[d.node.Name]; e != nil {
		return e.on
	}
	return nil
}

// inspect reads the node's system where it was built.
func (d *deployment) inspect() (closure.System, error) {
	if e := d.fleet.elsewhere[d.node.Name]; e != nil {
		return e.system, nil
	}
	return closure.Inspect(d.node.Toplevel.String())
}
