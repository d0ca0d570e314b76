package fleet

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/host/session"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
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
		building.Go(func() { f.buildAll(ctx, b, how) })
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

// buildAll builds, and notes for each node how that went.
func (f *Fleet) buildAll(ctx context.Context, b *builder, how closure.Build) {
	began := time.Now()
	b.say(report.Progress{Begins: true})
	b.say(report.Progress{Text: "building on " + b.Node.Name})
	notes, err := b.login(ctx)
	var done []outcome
	if err == nil {
		done, err = b.work(ctx, b.For, how)
	}
	built := 0
	for i, n := range b.For {
		e := f.elsewhere[n.Name]
		if err != nil {
			e.Err = cause.Cause{Kind: cause.BuildHostFails, Subject: b.Node.Name}.Mark(err)
			continue
		}
		e.System, e.Err = done[i].System, done[i].Err
		if e.Err == nil {
			built++
		}
	}
	f.emit(report.Record{Phase: &report.Phase{
		Time: time.Now(), Name: report.Build, OK: err == nil, Seconds: time.Since(began).Seconds(), Notes: append(notes, b.session.Warnings()...),
		Detail: fmt.Sprintf("%s has built %d of %d systems", b.Node.Name, built, len(b.For)),
	}})
}
