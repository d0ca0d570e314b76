package fleet

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// twinFleet is one of two fleets that live through the same history. One is always deployed from the same home, and the other
// from an empty one each time.
type twinFleet struct {
	*site
	random       *rand.Rand
	keepsReports bool
	// reports are the newest first. Only a home that keeps them passes them to the program.
	reports []history.Run
	// flake has the present systems, and unused those of later commits.
	flake  []nodemap.Node
	unused []string
	// dies has the systems whose service ends a while after its start.
	dies map[string]bool
}

// commit gives some nodes a new system, which may fail at once or late.
func (w *twinFleet) commit() {
	system, luck := w.unused[0], w.random.IntN(4)
	w.unused = w.unused[1:]
	w.dies[system] = luck < 2
	for i, n := range w.flake {
		if w.random.IntN(3) > 0 {
			w.flake[i].Toplevel = storepath.MustParse(system)
		}
		if luck == 2 {
			w.Nodes[n.Name].Flaws[system] = hosttest.FlawUnit
		}
	}
}

// apply deploys with one canary. A host may be down, and the operator may interrupt the pause.
func (w *twinFleet) apply(nodes []nodemap.Node, retries string) []report.Result {
	ctx, cancel := context.WithCancel(w.t.Context())
	defer cancel()
	f := w.fleetWith(recordsRun)
	f.RunRecord.Commit = fmt.Sprint(len(w.unused))
	f.Rollout = rollout.Policy{Canary: 1, Parallel: 1 + 3*w.random.IntN(2), Pause: 20 * time.Second}
	run := history.Run{Name: f.RunRecord.ID, Head: history.Head{Verb: "apply", Goal: "switch", Time: time.Now(), Retry: retries != ""}}
	if w.keepsReports {
		run.RunID = retries
		f.RunRecord.ID = run.ID()
		f.FailedLate = func(node string) *report.LateFailure { return history.LateFailures(slices.Values(w.reports))[node] }
	}
	interrupts := w.random.IntN(3) == 0
	f.Emit = func(r report.Record) {
		if r.Progress != nil && r.Progress.Phase == report.Pause && interrupts {
			cancel()
		}
		if r.Result != nil && r.Result.Verdict == verdict.Switched && w.dies[r.Result.Toplevel] {
			m := w.Nodes[r.Result.Node]
			m.Update(func() { m.After(12*time.Second, func() { m.FailUnit("late.service") }) })
		}
	}
	for _, n := range nodes {
		run.Nodes = append(run.Nodes, n.Name)
		if w.random.IntN(12) == 0 {
			w.Nodes[n.Name].Refuses = func() error { return hosttest.ErrRefused }
		}
	}
	deadCanary := len(nodes) > 0 && w.isDeadCanary(nodes[0])
	run.Records = w.watch(f, nodes, func() { run.Results = f.Run(ctx, nodes, nil) })
	run.Summary = report.Summarize(run.Results, ctx.Err() != nil, 0)
	w.reports = slices.Insert(w.reports, 0, run)

	stopped := deadCanary
	sawCanary := false
	for _, n := range nodes {
		m, system := w.Nodes[n.Name], n.Toplevel.String()
		m.Refuses = nil
		activated := m.WasActivated()
		if activated && stopped {
			w.t.Errorf("%s was changed behind a failed canary: %s", n.Name, fleetRun{results: run.Results}.verdicts())
		}
		stopped = stopped || (activated && !sawCanary && (w.dies[system] || m.Flaws[system] != ""))
		sawCanary = sawCanary || activated || m.Watched
	}
	return run.Results
}

// isDeadCanary reports whether the node has got its present system as the first of several, and its service has died since.
func (w *twinFleet) isDeadCanary(n nodemap.Node) (dead bool) {
	m := w.Nodes[n.Name]
	m.Update(func() { dead = m.Running == n.Toplevel.String() && slices.Contains(m.FailedUnits, "late.service") })
	for _, run := range w.reports {
		if run.Changed()[n.Name].Parts != nil {
			return dead && len(run.Nodes) > 1 && run.Nodes[0] == n.Name
		}
	}
	return false
}

// retry selects what --retry-failed would. The empty home names the same nodes.
func (w *twinFleet) retry() []report.Result {
	lasts := history.Lasts(w.reports)
	return w.apply(slices.DeleteFunc(slices.Clone(w.flake), func(n nodemap.Node) bool {
		return slices.ContainsFunc(lasts, func(l history.Last) bool { return l.Node == n.Name && l.Good && !l.Unwatched })
	}), w.reports[0].ID())
}

// rollBackAll does nothing after a run that changed no host, because only its report can refuse the rollback then.
func (w *twinFleet) rollBackAll() []report.Result {
	var back rollback.Request
	var nodes []nodemap.Node
	for _, n := range w.flake {
		nodes = append(nodes, nodemap.Node{Name: n.Name})
		back.Unnamed = append(back.Unnamed, n.Name)
	}
	last := history.LastAttempt(slices.Values(w.reports))
	if last != nil && !last.ChangedHost {
		return nil
	}
	if w.keepsReports {
		back.Evidence.Attempt = last
	}
	return w.rollBack(w.fleetWith(nil), back, nodes)
}

// play lets one random thing happen, and describes its results and the hosts.
func (w *twinFleet) play() (story string) {
	var results []report.Result
	switch luck := w.random.IntN(9); {
	case luck < 3 || len(w.reports) == 0:
		w.commit()
		story, results = "commit and apply", w.apply(w.flake, "")
	case luck == 3:
		story, results = "apply again", w.apply(w.flake, "")
	case luck == 4:
		story, results = "retry", w.retry()
	case luck == 5:
		w.commit()
		story, results = "commit and apply to some", w.apply(w.flake[1+w.random.IntN(2):], "")
	case luck == 6:
		node := nodemap.Node{Name: w.flake[w.random.IntN(len(w.flake))].Name}
		story, results = "rollback by name", w.rollBack(w.fleetWith(nil), rollback.Request{}, []nodemap.Node{node})
	default:
		story, results = "rollback", w.rollBackAll()
	}
	time.Sleep(time.Hour)
	story += ": " + fleetRun{results: results}.verdicts() + ";"
	for _, n := range w.flake {
		story += fmt.Sprintf(" %s/%s", short(w.Nodes[n.Name].Running), short(w.Nodes[n.Name].BootEntry))
	}
	return story
}

func TestEveryHomeGetsTheSameAnswer(t *testing.T) {
	t.Parallel()
	const length = 8
	var systems []string
	for i := range length + 1 {
		systems = append(systems, hosttest.WriteSystem(t, fmt.Sprint("s", i)))
	}
	for seed := range uint64(historiesToPlay() / 2) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				twin := func(keepsReports bool) *twinFleet {
					w := &twinFleet{
						site: newSite(t), random: rand.New(rand.NewPCG(seed+tooltest.Seed(t), 2)),
						keepsReports: keepsReports, unused: systems[1:], dies: map[string]bool{},
					}
					for _, name := range []string{"a", "b", "c"} {
						m := w.Add(name)
						m.Running, m.SystemProfile, m.BootEntry, m.Booted = systems[0], systems[0], systems[0], systems[0]
						m.Flaws = map[string]hosttest.Flaw{}
						w.flake = append(w.flake, nodemap.Node{Name: name, Toplevel: storepath.MustParse(systems[0])})
					}
					return w
				}
				deployer, runner := twin(true), twin(false)
				for range length {
					want, got := deployer.play(), runner.play()
					t.Log(want)
					if got != want {
						t.Fatalf("but from an empty home:\n%s", got)
					}
				}
			})
		})
	}
}
