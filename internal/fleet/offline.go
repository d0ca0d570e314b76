package fleet

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/sourcegraph/conc/iter"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// knocksAtOnce bounds how many hosts are asked at the same time whether they are online.
const knocksAtOnce = 64

// Offline has the nodes that a run skips, by name, with the error of their connection.
type Offline map[string]string

// FindOffline connects to the hosts that may be skipped, and does nothing there. The result is never nil.
func (f *Fleet) FindOffline(ctx context.Context, nodes []nodemap.Node) Offline {
	offline := Offline{}
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n nodemap.Node) bool { return !n.MaySkip || f.decided(n, nil) != nil })
	if len(nodes) == 0 {
		return offline
	}
	began := time.Now()
	f.emit(report.Record{Progress: &report.Progress{Time: began, Phase: report.Connect, Begins: true, Text: "looking for offline hosts"}})
	ends := iter.Mapper[nodemap.Node, *verdict.Decision]{MaxGoroutines: knocksAtOnce}.Map(nodes, func(n *nodemap.Node) *verdict.Decision {
		knock := &access{fleet: f, node: *n}
		defer knock.close()
		return knock.connect(ctx).end
	})
	for i, end := range ends {
		if end != nil && end.Verdict == verdict.Skipped {
			offline[nodes[i].Name] = end.Reason
		}
	}
	f.emit(report.Record{Phase: &report.Phase{Time: time.Now(), Name: report.Connect, OK: true, Seconds: time.Since(began).Seconds()}})
	return offline
}

// unconnected judges an error of connecting. Only a run's first try can find a host offline: if a host answers
// and is gone later, this run may have cut it off.
func (a *access) unconnected(ctx context.Context, err error) outcome {
	o := a.failure(ctx, err)
	if way, ok := errors.AsType[*remote.Error](err); ok && way.Kind == remote.Unreachable && !way.Awake && ctx.Err() == nil && a.node.MaySkip && a.fleet.Offline == nil {
		return end(verdict.Skipped, o.end.Reason)
	}
	return o
}
