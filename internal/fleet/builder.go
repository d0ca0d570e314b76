package fleet

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nixlog"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

// builder is a build host during a run.
type builder struct {
	BuildHost
	session *session.Session
	run     *Fleet
	store   *closure.BuildHost
	// batches counts the builds, each of which needs its own folder for gc roots.
	batches int
	// own says that it is the host of the only node that it builds for.
	own bool
	// who is what the machine has said about itself, and vouched is set once it may get the flake.
	who     host.Host
	vouched bool
	// evaluated counts the nodes that it had to evaluate.
	evaluated int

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

// outcome is how the work on one node's system has ended.
type outcome struct {
	Node   nodemap.Node
	System host.System
	Err    error
}

// work builds the systems of some nodes, after evaluating those that wait for that, and returns an outcome for each. It can
// be called again with other nodes. An error means that the machine has failed, and says nothing about the systems.
func (b *builder) work(ctx context.Context, nodes []nodemap.Node, how closure.Build) ([]outcome, error) {
	nodes, err := b.evaluate(ctx, nodes)
	if err != nil {
		return nil, err
	}
	unbuilt := func(n nodemap.Node) bool {
		return b.run.evaluates(n) && (b.run.Evaluation.Only || len(n.Payload()) == 0)
	}
	var failed map[string]error
	if wanted := slices.DeleteFunc(slices.Clone(nodes), unbuilt); len(wanted) > 0 {
		if failed, err = b.build(ctx, wanted, how); err != nil {
			return nil, err
		}
	}
	done := make([]outcome, len(nodes))
	for i, n := range nodes {
		o := outcome{Node: n, Err: failed[n.Name]}
		if o.Err == nil && !unbuilt(n) {
			o.System, o.Err = b.inspect(ctx, n)
		}
		if remote.IsLost(o.Err) {
			return nil, o.Err
		}
		done[i] = o
	}
	return done, nil
}

// inspect reads a system that has been built, and makes it available to the node's host.
func (b *builder) inspect(ctx context.Context, n nodemap.Node) (system host.System, err error) {
	if !n.NoSystem {
		system, err = b.store.Inspect(ctx, n.Toplevel.String())
	}
	if err == nil {
		b.store.Built(append(b.needs(n), n.Payload()...))
	}
	return system, err
}

// login enters the build host as every verb enters a node's host.
func (b *builder) login(ctx context.Context) (notes []string, err error) {
	_, notes, failure := b.session.Connect(ctx)
	if failure != nil {
		return notes, failure
	}
	who, failure := b.session.Probe(ctx, session.Identifying(false))
	if failure != nil {
		return notes, failure
	}
	b.who = *who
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
func (b *builder) build(ctx context.Context, nodes []nodemap.Node, how closure.Build) (map[string]error, error) {
	var inputs []nodemap.Need
	nodes = slices.Clone(nodes)
	for i, n := range nodes {
		nodes[i].Needs = b.needs(n)
		inputs = append(inputs, nodes[i].Needs...)
		// A machine that has named the derivations has them, and must not get paths of its choice from our store.
		if n.Derived() && !b.run.evaluates(n) {
			inputs = append(inputs, n.Payload()...)
		}
	}
	if err := b.supply(ctx, inputs); err != nil {
		return nil, err
	}
	lines := b.messages()
	defer lines.Flush()
	b.batches++
	roots := path.Join(b.store.Roots(), fmt.Sprint("batch-", b.batches)) // Nix creates the folder
	return flake.Builder{
		Runner: b.store, Elsewhere: true, Roots: roots, Limit: how.Limit, Options: how.Options, Logs: how.Logs, Stderr: lines,
		Tracker: nixlog.NewTracker(b.reportBuilds), RunThere: b.runThere(),
	}.Build(ctx, nodes)
}

// runThere is the beginning of a command with which a person runs a program on the machine.
func (b *builder) runThere() string {
	isNode := slices.Contains(b.run.Tools.Nodes, b.Node.Name) && !b.run.Call.ReplacesHost()
	if b.own || isNode {
		return deploy.RunThere(b.run.Call, b.Node.Name, b.Identity)
	}
	return b.Identity.CommandLine()
}

// supply sends the derivations and sources of what the machine is to build.
func (b *builder) supply(ctx context.Context, inputs []nodemap.Need) error {
	meter := func(text string) { b.say(report.Progress{Text: b.Node.Name + ": " + text, Meter: true}) }
	if _, err := b.run.Copier.Supply(ctx, b.store, b.session.CopyTarget(), inputs, closure.Job{Progress: b.messages().Line, Meter: meter}); err != nil {
		return fmt.Errorf("sending the derivations: %w", err)
	}
	return nil
}

// messages returns where the messages of a build go.
func (b *builder) messages() *report.Lines {
	return &report.Lines{Line: func(text string) { b.say(report.Progress{Text: text}) }}
}

func (b *builder) reportBuilds(s building.Status) {
	s.Machine = b.Node.Name
	if s.Failure != nil && diagnosis.DiskFull(s.Failure.Error) {
		s.Failure.Nodes = nil // another build host may take them over
	}
	b.say(report.BuildProgress(s, time.Now()))
}

func (b *builder) say(p report.Progress) {
	p.Time, p.Phase = time.Now(), report.Build
	b.run.emit(report.Record{Progress: &p})
}
