package fleet

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sourcegraph/conc/pool"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/action"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// statusesAtOnce bounds how many hosts plan, status and facts ask at the same time.
const statusesAtOnce = 16

// enterAll has ask visit the hosts of all nodes side by side, where the script of probe reads them first. It returns the ways to
// them, in order, when all visits have ended: only then is it known which node has a machine.
func (f *Fleet) enterAll(ctx context.Context, nodes []nodemap.Node, probe func(nodemap.Node) remote.Script, ask func(int, *access)) []*access {
	f.register(nodes)
	ways := make([]*access, len(nodes))
	work := pool.New().WithMaxGoroutines(statusesAtOnce)
	for i, node := range nodes {
		a := &access{}
		a.prepare(ctx, f, i, node, probe(node))
		ways[i] = a
		work.Go(func() { ask(i, a) })
	}
	work.Wait()
	return ways
}

// Status asks each node's host what it runs and boots, and changes nothing. It asks the hosts side
// by side. There is one status for each node, in order.
func (f *Fleet) Status(ctx context.Context, nodes []nodemap.Node) []report.Status {
	all := make([]report.Status, len(nodes))
	f.Goal = GoalSwitch
	ways := f.enterAll(ctx, nodes, func(n nodemap.Node) remote.Script {
		secrets, _ := f.secretsOf(n) // one that apply would refuse is not compared
		return reading(secrets.Ask() + probe.ObserveAll(n.Toplevel.String()))
	},
		func(i int, a *access) { all[i] = a.status(ctx) })
	for i, a := range ways {
		if s := &all[i]; s.Verdict == "" {
			why, notes := a.assignMachine()
			notes = slices.Concat(s.Notes, notes)
			if why != "" {
				ended, took := s.Time, s.Seconds
				*s = newStatus(a.node)
				s.Time, s.Seconds, s.Verdict, s.Reason = ended, took, verdict.WrongHost, why
			}
			s.Notes = notes
		}
		f.emit(report.Record{Status: &all[i]})
	}
	return all
}

func newStatus(node nodemap.Node) report.Status {
	return report.Status{
		Node: node.Name, Wanted: node.Toplevel.String(), Host: host.New(), Drift: []string{}, Runs: []string{}, LeftOut: node.LeftOut,
	}
}

// status asks the node's host.
func (a *access) status(ctx context.Context) report.Status {
	began := time.Now()
	defer a.release()
	defer a.close()
	s := newStatus(a.node)
	if a.node.EvalError != "" {
		s.Verdict, s.Reason = verdict.EvalFailed, a.node.EvalError
	} else if why := a.node.Refusal(true); why != "" && a.node.Toplevel.IsZero() {
		s.Verdict, s.Reason = verdict.Refused, why
	} else {
		a.connectAndProbe(ctx)
		s.Notes = slices.Concat(a.early.connected.notes, a.early.probed.notes, a.weakenedPinNote())
		if end := cmp.Or(a.early.connected.end, a.early.probed.end); end != nil {
			s.Verdict, s.Reason = end.Verdict, end.Reason
		} else {
			describe(&s, a.host, a.fleet.Deploy.Over(a.node.Deploy).Specialisation)
			s.Notes = append(s.Notes, lostSecretsNote(a.host)...)
			s.Drift = append(s.Drift, a.driftOfNeeds()...)
			s.Beside = a.beside(ctx)
			for _, item := range drift.Differing(s.Beside) {
				s.Drift = append(s.Drift, item.Sentence())
			}
		}
	}
	s.Time, s.Seconds = time.Now(), time.Since(began).Seconds()
	return s
}

// runState says what became of an earlier run.
func runState(r host.Run) string {
	switch {
	case r.State == "waiting":
		return "the host goes back to " + r.System + " unless a fresh login confirms the new system in time"
	case r.State == "running":
		return "is running"
	case r.State == "cut":
		return "was cut off"
	case r.GoesBack() && (r.ExitStatus == "0" || r.ExitStatus == "4"):
		return "the host went back to " + r.System + ", since no fresh login had confirmed the new system in time"
	}
	return "ended with " + r.ExitStatus
}

// describe fills in the host as probed, and how it differs from what is wanted.
func describe(s *report.Status, h host.Host, specialisation *string) {
	s.Host = h
	for _, r := range h.Runs {
		if r.State == "confirmed" {
			continue // a way back that was not needed is no news
		}
		s.Runs = append(s.Runs, fmt.Sprintf("%s %s: %s", r.ID, r.Name, runState(r)))
		// Their names begin with the time, so the last one of the list is the last run.
		s.LastRun = &r
	}
	runs, boots := wantedOf(s, specialisation)
	for _, difference := range verdict.Drift(verdict.Differences(runs, boots, h)) {
		if difference.Kind != verdict.SecretsDiffer { // each of them is named
			s.Drift = append(s.Drift, difference.String())
		}
	}
}

// beside compares what belongs beside the host's system with what is there. It reads the content only of files that differ.
func (a *access) beside(ctx context.Context) []drift.Part {
	seen, lasting := map[string]steps.Seen{}, drift.Lasting(a.node)
	if err := a.inquire(ctx, seen, agenda{guards: lasting, checks: lasting, copied: true}); err != nil {
		for _, step := range lasting {
			seen[step.Name] = steps.Seen{Check: &steps.Answer{Err: fmt.Errorf("its check could not be read: %w", err)}}
		}
	}
	node := a.node
	if a.fleet.NoSecrets {
		node.Secrets = nil
	}
	parts := drift.Compare(node, seen, a.host.Secrets)
	var items []*drift.Item
	var files []nodemap.Put
	for _, part := range parts {
		for i := range part.Items {
			if item := &part.Items[i]; item.OtherContent() {
				step, _ := a.stepNamed(item.Step)
				items, files = append(items, item), append(files, *step.Put)
			}
		}
	}
	if len(files) == 0 {
		return parts
	}
	var contents []action.Content
	err := a.retry(ctx, func() (err error) {
		contents, err = a.actor(action.Actor{}).Contents(ctx, files)
		return err
	})
	if err != nil {
		return parts // they differ, and it is not known how
	}
	for i, item := range items {
		item.Diff = drift.Diff(item.File, a.node.Name, contents[i].Found, contents[i].Wanted)
	}
	return parts
}
