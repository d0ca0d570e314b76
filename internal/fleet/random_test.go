package fleet

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// TestRandomJobs plays random jobs on random hosts, most of them with a fault, and has the oracle judge each result.
// DEPLOY_SSH_JOBS says how many. The name of a subtest is its seed.
func TestRandomJobs(t *testing.T) {
	t.Parallel()
	store := hosttest.NewStore(t)
	for seed := range howMany(t, 250) {
		t.Run(fmt.Sprintf("%05d", seed), func(t *testing.T) {
			t.Parallel()
			playWithEachRepair(t, func(t *testing.T, repair func(colleague)) {
				j := newRandomJob(newSite(t), store, uint64(seed)+tooltest.Seed(t))
				defer func() {
					if t.Failed() {
						t.Logf("%s\nreplay: DEPLOY_SSH_JOBS=%d DEPLOY_SSH_TRANSCRIPTS=DIR go test ./internal/fleet -run 'TestRandomJobs/%05d'", strings.Join(j.words, "\n"), seed+1, seed)
					}
				}()
				j.play(t.Context())
				for _, node := range j.nodes {
					if c := j.colleague(node); len(c.m.Nodes) == 1 {
						repair(c)
					}
				}
			})
		})
	}
}

// howMany is the number of random cases of a test.
func howMany(t *testing.T, usual uint64) int {
	count, err := strconv.Atoi(cmp.Or(os.Getenv("DEPLOY_SSH_JOBS"), fmt.Sprint(tooltest.Cases(usual))))
	if err != nil {
		t.Fatal("DEPLOY_SSH_JOBS: ", err)
	}
	return count
}

// play plans the job, runs it with its fault, and asks for the status. After a failure it mostly runs again, or goes back.
func (j *randomJob) play(ctx context.Context) {
	s := j.site
	s.Logf("%s", strings.Join(j.words, "\n"))
	var planned map[string]report.Planned
	if !j.rollback {
		all := s.plan(ctx, j.fleet(), j.nodes, j.unbuilt, deploy.PlanOptions{DryActivate: true})
		if j.appliesPlan {
			planned = map[string]report.Planned{}
			for _, p := range all {
				planned[p.Node] = p
			}
		}
	}
	j.victim.Fault = j.fault
	results := j.run(ctx, planned)
	j.victim.Fault = nil

	failed := j.victim.Killed
	for _, r := range results {
		failed = failed || !r.Verdict.Good()
	}
	for _, m := range s.Nodes {
		m.Update(func() { m.Gone, m.UnitsUnknown, m.FailsNextCall = false, false, false })
	}
	if failed && j.then != "" {
		time.Sleep(j.waits)
		for _, m := range s.Nodes {
			if j.then == "repaired" {
				m.Update(func() {
					m.Quirks, m.Flaws, m.CopyFails, m.Refuses, m.LockedOut, m.BadKey = hosttest.Quirks{}, nil, false, nil, false, false
				})
			}
		}
		if j.then == "rollback" {
			j.rollback, j.goal, planned = true, job.GoalSwitch, nil
		}
		results = j.run(ctx, planned)
	}
	var current []*report.Result
	for _, r := range results {
		current = append(current, s.Nodes[r.Node].CurrentResult(r))
	}
	s.statusAgrees(j.fleet(), j.nodes, results)
	for i, node := range j.nodes {
		j.colleague(node).checkStory(current[i])
	}
}

func (j *randomJob) colleague(node nodemap.Node) colleague {
	own := j.fleet()
	return colleague{j.site, j.site.Nodes[node.Name], node, func(f *Fleet) { f.Vault, f.BuildThere = own.Vault, own.BuildThere }}
}

func (j *randomJob) run(ctx context.Context, planned map[string]report.Planned) (results []report.Result) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	j.site.Interrupt = cancel
	f, unbuilt := j.fleet(), j.unbuilt
	if f.Planned = planned; j.rollback {
		f.Rollback, unbuilt = &rollback.Request{To: j.to}, nil
	}
	j.site.watch(f, j.nodes, func() {
		run := f.Start(ctx, j.nodes)
		if j.supplied != "" && unbuilt[j.supplied] == nil {
			run.Approach()
			run.Supply(j.supplied)
			time.Sleep(2500 * time.Millisecond)
		}
		results = run.Deploy(ctx, unbuilt)
	})
	if len(results) != len(j.nodes) {
		j.site.t.Fatalf("%d results for %d nodes", len(results), len(j.nodes))
	}
	for _, r := range results {
		if strings.Contains(r.Reason.Whole(), "has a bug") {
			j.site.t.Errorf("%s: %s", r.Node, r.Reason.Whole())
		}
	}
	return results
}

var errUnbuilt = errors.New("builder failed with exit code 2")
