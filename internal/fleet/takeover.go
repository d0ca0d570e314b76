package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/pool"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

// This file decides when a node moves to another build host.

func (t *team) pool() pool.Pool {
	return pool.Pool{Work: t.work, Moved: func(j *pool.Job, from, to *pool.Machine) {
		why := "can't build it"
		if from.Failure != nil {
			why = "has failed"
		}
		t.say(report.Progress{Text: fmt.Sprintf("%s takes over %s, because %s %s", to.Name, j.Name, from.Name, why)})
	}}
}

// work has a build host build the systems of some jobs.
func (t *team) work(ctx context.Context, machine *pool.Machine, jobs []*pool.Job) pool.Result {
	m, began := t.member(machine), time.Now()
	names := lists.Map(jobs, func(j *pool.Job) string { return j.Name })
	nodes := lists.Map(names, func(name string) nodemap.Node { return t.nodes[name] })
	text := "building on " + machine.Name
	if len(m.shared) > 0 {
		text += ": " + report.Some(names)
	}
	if !t.onlyEvaluates() {
		t.say(report.Progress{Text: text})
	}
	done, err := m.work(ctx, nodes, t.how)
	m.ended = time.Now()
	if remote.IsLost(err) && !m.only { // it has tried to reconnect
		m.giving.Lock()
		m.lost = err
		m.giving.Unlock()
	}
	if err != nil {
		// A build that has used up its time must not get it again on each of the other machines.
		return pool.Result{Failure: err, Final: time.Since(began) >= cmp.Or(t.how.Limit, flake.BuildLimit)}
	}
	unsuited := map[*pool.Job]string{}
	for i, o := range done {
		m.outcomes[jobs[i].Name] = o
		if platform, ok := o.unsuited(); ok {
			unsuited[jobs[i]] = platform
		}
	}
	return pool.Result{Unsuited: unsuited}
}

// unsuited reports whether the machine was the reason for a failure: it lacks a platform, a system feature, a builder or
// disk space. Any other failure would only be repeated elsewhere.
func (o outcome) unsuited() (platform string, ok bool) {
	reason := o.Node.EvalError
	if o.Err != nil {
		reason += o.Err.Error()
	}
	lacks := diagnosis.Builders(verdict.BuildFailed, reason)
	if lacks.Kind == cause.NoBuilder {
		return lacks.Subject, true
	}
	return "", lacks.Kind != 0 || diagnosis.DiskFull(reason)
}

// Reopen implements [closure.Builds]. If other machines can do all of its work, one failure to reconnect is final, so that
// each copy doesn't wait for it again.
func (m *teammate) Reopen(ctx context.Context) error {
	m.giving.Lock()
	defer m.giving.Unlock()
	if m.lost != nil {
		return m.lost
	}
	err := m.builder.Reopen(ctx)
	if !m.only && ctx.Err() == nil {
		m.lost = err
	}
	return err
}

// replace implements [deploy.Elsewhere.Replace] for the job that has built a node. It builds only that system, because
// the other nodes of the dead machine may already have theirs.
func (t *team) replace(ctx context.Context, j *pool.Job, built nodemap.Node) (*closure.BuildHost, error) {
	select {
	case t.replacing <- struct{}{}:
		defer func() { <-t.replacing }()
	case <-ctx.Done():
		return nil, nil
	}
	old := t.member(j.DoneBy)
	lost := old.Reopen(ctx)
	if lost == nil || ctx.Err() != nil {
		return nil, nil
	}
	old.machine.Failure = lost
	working := slices.DeleteFunc(slices.Clone(j.Machines), func(m *pool.Machine) bool { return m.Failure != nil })
	t.pool().Run(ctx, []*pool.Job{j})
	if ctx.Err() != nil { // only this node's copy may have been stopped
		for _, m := range working {
			m.Failure = nil
		}
		return nil, nil
	}
	m, o := t.result(j)
	switch {
	case m == old:
		return nil, noMachineLeft(j)
	case o.Err != nil:
		return nil, fmt.Errorf("%s: %w", m.Node.Name, o.Err)
	case o.Node.EvalError != "":
		return nil, errors.New(m.Node.Name + ": " + o.Node.EvalError)
	case !slices.Equal(o.Node.Payload(), built.Payload()):
		return nil, fmt.Errorf("%s has evaluated a different system than %s", m.Node.Name, old.Node.Name)
	}
	return m.store, nil
}
