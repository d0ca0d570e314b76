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
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/host/session"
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

// BuildOn has build hosts build side by side, before [Fleet.Run] or [Fleet.Plan], in which the nodes get their
// closures from there or end as build-failed. Gc roots protect the systems until release is called, which
// returns what could not be cleaned up.
func (f *Fleet) BuildOn(ctx context.Context, hosts []BuildHost, how closure.Build) (release func() error) {
	f.elsewhere = map[string]*deploy.Elsewhere{}
	var builders []*builder
	for _, h := range hosts {
		// It is no rival of the nodes, though it may be the machine of one.
		s := session.Rules{RequirePins: f.RequirePins}.Sessions(session.Target{Node: h.Node, Identity: h.Identity, Patience: f.Limits.Reconnect})[0]
		b := &builder{BuildHost: h, run: f, session: s}
		b.store = &closure.BuildHost{Name: h.Node.Name, Host: b}
		for _, n := range h.For {
			f.elsewhere[n.Name] = &deploy.Elsewhere{On: b.store}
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
					left = errors.Join(left, fmt.Errorf("build host %s: %w; a later run removes what is left", b.Node.Name, err))
				}
			}
			b.session.Close()
		}
		return left
	}
}

// builder is a build host during a run.
type builder struct {
	BuildHost
	session *session.Session
	run     *Fleet
	store   *closure.BuildHost

	reopening sync.Mutex
}

// Run implements [closure.Builds]. It waits while another copy replaces the connection.
func (b *builder) Run(ctx context.Context, s remote.Script) error {
	b.reopening.Lock()
	way := b.session.Remote // the lock is only a gate: the runner stays the same
	b.reopening.Unlock()
	return way.Run(ctx, s)
}

// Reopen implements [closure.Builds]. All copies notice a lost connection, and only the first may replace it.
func (b *builder) Reopen(ctx context.Context) error {
	b.reopening.Lock()
	defer b.reopening.Unlock()
	_, err := b.session.Read(ctx, session.Identifying(false))
	if remote.IsLost(err) && ctx.Err() == nil {
		err = b.session.Reopen(ctx)
	}
	return err
}

// work builds, and notes for each node how that went.
func (b *builder) work(ctx context.Context, how closure.Build) {
	began := time.Now()
	b.say(report.Progress{Begins: true})
	b.say(report.Progress{Text: "building on " + b.Node.Name})
	notes, err := b.login(ctx)
	var failed map[string]error
	if err == nil {
		failed, err = b.build(ctx, how)
	}
	if err != nil {
		err = cause.Cause{Kind: cause.BuildHostFails, Subject: b.Node.Name}.Mark(err)
	}
	built := 0
	for _, n := range b.For {
		e := b.run.elsewhere[n.Name]
		if e.Err = cmp.Or(err, failed[n.Name]); e.Err == nil && !n.NoSystem {
			e.System, e.Err = b.store.Inspect(ctx, n.Toplevel.String())
		}
		if e.Err == nil {
			built++
			b.store.Built(append(b.needs(n), n.Payload()...))
		}
	}
	b.run.emit(report.Record{Phase: &report.Phase{
		Time: time.Now(), Name: report.Build, OK: err == nil, Seconds: time.Since(began).Seconds(), Notes: append(notes, b.session.Warnings()...),
		Detail: fmt.Sprintf("%s has built %d of %d systems", b.Node.Name, built, len(b.For)),
	}})
}

// login enters the build host as every verb enters a node's host.
func (b *builder) login(ctx context.Context) (notes []string, err error) {
	_, notes, failure := b.session.Connect(ctx)
	if failure == nil {
		_, failure = b.session.Probe(ctx, session.Identifying(false))
	}
	if failure != nil {
		return notes, failure
	}
	if slow := b.session.SlowLogin(); slow != "" {
		notes = append(notes, slow)
	}
	way := b.Identity
	for _, other := range b.Identity.Fallbacks {
		if other.Settings.Host == b.session.Address() {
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
	ctx, cancel := context.WithTimeout(ctx, session.ReconnectLimit)
	defer cancel()
	out := child.Tail{Limit: 8 << 10}
	status, err := b.session.Remote.Exec(ctx, remote.Command{Doing: "reading " + name, Args: []string{"printenv", name}, Stdout: &out, Stderr: io.Discard})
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
		if inputs = append(inputs, nodes[i].Needs...); n.Derived() {
			inputs = append(inputs, n.Payload()...)
		}
	}
	line := func(text string) { b.say(report.Progress{Text: text}) }
	meter := func(text string) { b.say(report.Progress{Text: b.Node.Name + ": " + text, Meter: true}) }
	if _, err := b.run.Copier.Supply(ctx, b.store, b.session.CopyTarget(), inputs, closure.Job{Progress: line, Meter: meter}); err != nil {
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
	b.run.emit(report.Record{Progress: &p})
}
