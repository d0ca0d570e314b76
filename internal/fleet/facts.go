package fleet

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/question"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Facts reads facts from each node's host, side by side, and changes nothing. There is one record for each
// node, in order.
func (f *Fleet) Facts(ctx context.Context, nodes []nodemap.Node, wanted func(nodemap.Node) []facts.Wanted) []report.Facts {
	all := make([]report.Facts, len(nodes))
	ways := f.enterAll(ctx, nodes, func(nodemap.Node) remote.Script { return identifyingRoot },
		func(i int, a *access) { all[i] = a.facts(ctx, wanted(a.node)) })
	for i, a := range ways {
		r := &all[i]
		if r.Verdict == "" {
			why, notes := a.assignMachine()
			if r.Notes = slices.Concat(r.Notes, notes); why != "" {
				r.Verdict, r.Reason, r.Facts = verdict.WrongHost, why, []report.Fact{}
			}
		}
		f.emit(report.Record{Facts: r})
	}
	return all
}

// facts asks the node's host.
func (a *access) facts(ctx context.Context, wanted []facts.Wanted) report.Facts {
	began := time.Now()
	defer a.release()
	defer a.close()
	r := report.Facts{Node: a.node.Name, Facts: []report.Fact{}}
	a.connectAndProbe(ctx)
	r.Notes = slices.Concat(a.early.connected.notes, a.early.probed.notes, a.weakenedPinNote())
	end := cmp.Or(a.early.connected.end, a.early.probed.end)
	if end == nil && a.host.UID != 0 {
		end = &verdict.Decision{Verdict: verdict.ElevationRefused,
			Reason: fmt.Sprintf("facts are read as root, but the login user has uid %d, and the node has no elevate setting that says how to become root", a.host.UID)}
	}
	if end == nil {
		asker := question.Asker{Node: a.reached(), Host: a.remote, Local: a.fleet.Local, OldSystem: a.host.Running}
		var values []question.Value
		err := a.retry(ctx, func() (err error) {
			values, err = asker.Facts(ctx, wanted)
			return err
		})
		if err != nil {
			end = a.failure(ctx, err).end
		}
		for i, value := range values {
			r.Facts = append(r.Facts, factRecord(wanted[i], value))
		}
	}
	if end != nil {
		r.Verdict, r.Reason = end.Verdict, end.Reason
	}
	r.Time, r.Seconds = time.Now(), time.Since(began).Seconds()
	return r
}

// factRecord leaves out what is secret.
func factRecord(wanted facts.Wanted, value question.Value) report.Fact {
	fact := report.Fact{Name: wanted.Name, Args: wanted.Args, Secret: value.Secret}
	switch {
	case value.Err != nil:
		fact.Error = value.Err.Error()
	case !value.Secret:
		fact.Value = value.Value
	}
	return fact
}
