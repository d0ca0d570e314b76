package fleet

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

func TestRollbackAfterOneHostWasRepaired(t *testing.T) {
	t.Parallel()
	older, good, bad := hosttest.WriteSystem(t, "older"), hosttest.WriteSystem(t, "good"), hosttest.WriteSystem(t, "bad")
	for _, mode := range []string{"serial", "lockstep", "ask", "slow", "down at first"} {
		t.Run(mode, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, nodes := newSite(t), []nodemap.Node{{Name: "a"}, {Name: "b"}}
				a, b := s.Add("a"), s.Add("b")
				for _, system := range []string{older, good, bad} {
					s.run(t, t.Context(), system, "a b", recordsRun)
				}
				s.rollBack(s.fleet(func(report.Record) {}), rollback.Request{}, nodes[:1])
				rollBackTo := func(want ...string) {
					t.Helper()
					time.Sleep(time.Hour)
					f := s.fleet(func(report.Record) {})
					f.Rollback = &rollback.Request{Unnamed: []string{"a", "b"}, Started: time.Now()}
					f.Source = &job.Source{Deployer: host.Deployer{Machine: "elsewhere"}}
					switch mode {
					case "lockstep":
						f.Rollout.Strategy = rollout.Lockstep
					case "ask":
						f.Preview(t.Context(), nodes, nil)
					}
					results := s.rollBack(f, *f.Rollback, nodes)
					if got := []string{a.Running, b.Running}; !slices.Equal(got, want) || !results[0].Verdict.Good() {
						t.Fatalf("%s (%s): the hosts run %q, want %q", fleetRun{results: results}.verdicts(), results[1].Reason.Whole(), got, want)
					}
				}
				switch mode {
				case "slow":
					b.Refuses = func() error {
						time.Sleep(targetWait + time.Second)
						return nil
					}
				case "down at first":
					b.Refuses = func() error { return hosttest.ErrRefused }
					rollBackTo(good, bad)
					b.Refuses = nil
				}
				rollBackTo(good, good)
				rollBackTo(older, older)
			})
		})
	}
}
