package fleet

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sourcegraph/conc/iter"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// ownHost is a node's host while it is the node's build host.
type ownHost struct {
	*builder
	outcome
	// failure is why the host could not be used; nil if it could.
	failure *cause.Failure
}

// BuildOnOwnHosts has the host of each node evaluate and build its own system, all at the same time, and returns the nodes
// with their systems. A host that can't be used ends its node as it would in the node's turn. Gc roots protect the systems
// until release is called, which returns what could not be cleaned up.
func (f *Fleet) BuildOnOwnHosts(ctx context.Context, nodes []nodemap.Node, how closure.Build) (evaluated []nodemap.Node, release func() error) {
	began, phase := time.Now(), report.Evaluate
	f.emit(report.Record{Progress: &report.Progress{Time: began, Phase: phase, Begins: true}})
	logins := make(chan struct{}, knocksAtOnce)
	names := lists.Map(nodes, func(n nodemap.Node) string { return n.Name })
	finish := flake.Countdown(names, len(names), func(done, total int, current []string) {
		f.emit(report.Record{Progress: new(report.EvalProgress(done, total, current, time.Now()))})
	})
	hosts := iter.Mapper[nodemap.Node, ownHost]{MaxGoroutines: len(nodes)}.Map(nodes, func(n *nodemap.Node) ownHost {
		defer finish(n.Name)
		return f.buildOnOwnHost(ctx, *n, how, logins)
	})

	if f.elsewhere == nil {
		f.elsewhere = map[string]*deploy.Elsewhere{}
	}
	f.unusable = map[string]*cause.Failure{}
	summary := &report.Phase{Name: phase, OK: true, Cache: "hit"}
	good := 0
	for i, h := range hosts {
		evaluated = append(evaluated, h.outcome.Node)
		switch {
		case h.failure != nil:
			f.unusable[nodes[i].Name] = h.failure
		case !f.Evaluation.Only:
			f.elsewhere[nodes[i].Name] = &deploy.Elsewhere{On: h.store, System: h.System, Err: h.Err}
		}
		if len(h.outcome.Node.Payload()) > 0 {
			good++
		}
		if h.evaluated > 0 {
			summary.Cache = "miss"
		}
	}
	if summary.Cache == "miss" {
		summary.Detail = fmt.Sprintf("evaluated %d of %s on the hosts", good, report.Counted(len(nodes), "system"))
	}
	summary.Time, summary.Seconds = time.Now(), time.Since(began).Seconds()
	f.emit(report.Record{Phase: summary})
	return evaluated, func() error {
		return errors.Join(iter.Mapper[ownHost, error]{MaxGoroutines: len(hosts)}.Map(hosts, func(h *ownHost) error { return h.release(ctx) })...)
	}
}

// buildOnOwnHost does the work of one host. logins bounds how many connect at the same time.
func (f *Fleet) buildOnOwnHost(ctx context.Context, n nodemap.Node, how closure.Build, logins chan struct{}) ownHost {
	id := f.Identities[n.Name]
	target := session.Target{Node: n, Identity: id, FirstTry: f.Offline == nil, Patience: f.Limits.Reconnect}
	b := &builder{BuildHost: BuildHost{Node: n, Identity: id, Relay: true}, run: f, own: true}
	b.session = session.Rules{RequirePins: f.RequirePins}.Sessions(target)[0]
	b.store = &closure.BuildHost{Name: n.Name, Host: b}
	h := ownHost{builder: b, outcome: outcome{Node: n}}

	logins <- struct{}{}
	_, err := b.login(ctx) // the node's own connection has the same notes
	<-logins
	if err == nil {
		err = h.evaluateAndBuild(ctx, how)
	}
	failure, explained := errors.AsType[*cause.Failure](err)
	switch {
	case err == nil:
	case explained:
		h.failure = failure
	case ctx.Err() != nil || errors.As(err, new(*remote.Error)):
		h.failure = b.session.Explain(ctx, err)
	case len(h.outcome.Node.Payload()) > 0:
		h.Err = err
	default:
		h.outcome.Node.EvalError = fmt.Sprintf("%.4000s", err.Error())
	}
	if h.failure != nil {
		h.outcome.Node = n
	}
	return h
}

// evaluateAndBuild fills in the outcome. The build is the same as that of a host which gets its derivations from the deployer.
func (h *ownHost) evaluateAndBuild(ctx context.Context, how closure.Build) error {
	evaluated, err := h.evaluate(ctx, []nodemap.Node{h.outcome.Node})
	if err != nil {
		return err
	}
	n := evaluated[0]
	h.outcome.Node = n
	if h.run.Evaluation.Only || len(n.Payload()) == 0 {
		return nil
	}
	lines := h.messages()
	defer lines.Flush()
	if err := h.supply(ctx, h.needs(n)); err != nil {
		return err
	}
	order := closure.Order{Needs: append(n.Payload(), h.needs(n)...), Roots: h.store.Roots(), Output: lines, Report: h.reportBuilds}
	if err := how.Run(ctx, h.builder, order); err != nil {
		return err
	}
	h.System, err = h.inspect(ctx, n)
	return err
}

// release removes what the run has made on the host, and disconnects.
func (h *ownHost) release(ctx context.Context) error {
	defer h.session.Close()
	if h.store.Roots() == "" {
		return nil
	}
	if err := h.store.End(ctx); err != nil && h.failure == nil {
		return fmt.Errorf("%s: %w; a later run removes what is left", h.store.Name, err)
	}
	return nil
}
