package fleet

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/question"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// replicaSite is a site whose nodes have tags, and a fleet with limits for them.
type replicaSite struct {
	*site
	*Fleet
	toplevel string
	all      []nodemap.Node
}

// newReplicaSite reads nodes such as "a@db@eu". Those that begin with "-" are outside the selection.
func newReplicaSite(t *testing.T, toplevel, budget, nodes string) *replicaSite {
	s := &replicaSite{site: newSite(t), toplevel: toplevel}
	s.Fleet = s.fleet(func(report.Record) {})
	s.Replicas = &Replicas{}
	if err := s.Replicas.Budget.Set(budget); err != nil {
		t.Fatal(err)
	}
	for word := range strings.FieldsSeq(nodes) {
		parts := strings.Split(strings.TrimPrefix(word, "-"), "@")
		node := nodemap.Node{Name: parts[0], Tags: parts[1:], Selected: word[0] != '-'}
		if node.Selected {
			node.Toplevel = storepath.MustParse(toplevel)
		}
		m := s.Add(node.Name)
		m.SwitchTime, m.RebootTime, m.Flaws = 10*time.Second, 20*time.Second, map[string]hosttest.Flaw{}
		s.all = append(s.all, node)
	}
	return s
}

func (s *replicaSite) host(name string) *hosttest.Node { return s.Site.Nodes[name] }

func (s *replicaSite) node(name string) *nodemap.Node {
	return &s.all[slices.Index(nodemap.Names(s.all), name)]
}

// selected completes the replicas, and returns the nodes of the run.
func (s *replicaSite) selected() []nodemap.Node {
	s.Replicas.Nodes = lists.Filter(s.all, func(n nodemap.Node) bool { return len(n.Tags) > 0 })
	return lists.Filter(s.all, func(n nodemap.Node) bool { return n.Selected })
}

// deploy fails the test if more nodes of a tag were changed at once than its limit allows.
func (s *replicaSite) deploy(ctx context.Context) fleetRun {
	s.t.Helper()
	run := fleetRun{results: s.apply(ctx, s.Fleet, s.selected(), nil)}
	for tag, share := range s.Replicas.Budget {
		group := lists.Filter(s.all, func(n nodemap.Node) bool { return slices.Contains(n.Tags, tag) })
		if got := s.mostAtOnce(nodemap.Names(group)...); got > share.Of(len(group)) {
			s.t.Errorf("%d nodes with the tag %s were changed at once: %s", got, tag, s.NotableCalls())
		}
	}
	return run
}

// mostAtOnce counts the nodes that were between their first and last change at one time, by the order of the hosts' calls.
func (s *replicaSite) mostAtOnce(nodes ...string) (most int) {
	first, last := map[string]int{}, map[string]int{}
	for i, call := range s.Calls {
		node, what, _ := strings.Cut(call, " ")
		if slices.Contains(nodes, node) && slices.Contains([]string{"place db", "do drain", "test", "accept finalize", "finalize", "reboot", "booted", "tidy"}, what) {
			first[node] = cmp.Or(first[node], i)
			last[node] = i
		}
	}
	for _, began := range first {
		count := 0
		for node := range first {
			if first[node] <= began && began <= last[node] {
				count++
			}
		}
		most = max(most, count)
	}
	return most
}

// order names the nodes as their activations began.
func (s *replicaSite) order() string {
	var nodes []string
	for _, call := range s.Calls {
		if node, isSwitch := strings.CutSuffix(call, " test"); isSwitch {
			nodes = append(nodes, node)
		}
	}
	return strings.Join(nodes, " ")
}

type replicaChange = func(*replicaSite)

func paced(policy rollout.Policy) replicaChange { return func(s *replicaSite) { s.Rollout = policy } }

func failing(node, unit string) replicaChange {
	return func(s *replicaSite) { s.host(node).FailUnit(unit) }
}

func silent(node string) replicaChange {
	return func(s *replicaSite) { s.host(node).Refuses = func() error { return hosttest.ErrRefused } }
}

func flawed(node string, flaw hosttest.Flaw) replicaChange {
	return func(s *replicaSite) { s.host(node).Flaws[s.toplevel] = flaw }
}

func upToDate(node string) replicaChange {
	return func(s *replicaSite) {
		m := s.host(node)
		m.Running, m.SystemProfile, m.BootEntry, m.Valid[s.toplevel] = s.toplevel, s.toplevel, s.toplevel, true
	}
}

func stepped(before, after string, passing ...string) replicaChange {
	return func(s *replicaSite) {
		for i, n := range s.all {
			s.all[i].Before, s.all[i].After = hosttest.ParseSteps(before), hosttest.ParseSteps(after)
			s.host(n.Name).Checks = map[string]bool{"answers": slices.Contains(passing, n.Name), "tune": false}
		}
	}
}

// checkedUntilDeployed gives all nodes a health check, which fails on the named ones until they have switched.
func checkedUntilDeployed(sick ...string) replicaChange {
	return func(s *replicaSite) {
		stepped("", "answers?", lists.Without(nodemap.Names(s.all), sick)...)(s)
		emit := s.Emit
		s.Emit = func(r report.Record) {
			if r.Phase != nil && r.Phase.Name == report.Switch && r.Phase.OK {
				s.host(r.Phase.Node).Checks["answers"] = true
			}
			emit(r)
		}
	}
}

// A deploy repairs app.service, and never old.service.
func TestReplicasTakeTurns(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	type changes = []replicaChange
	allAtOnce, lockstep := paced(rollout.Policy{Parallel: rollout.All}), paced(rollout.Policy{Strategy: rollout.Lockstep})
	goal := func(g job.Goal) replicaChange { return func(s *replicaSite) { s.Goal = g } }
	reboots := func(s *replicaSite) { s.Deploy.Reboot = new(nodemap.RebootAlways) }
	optional := func(s *replicaSite) { s.node("b").Optional = true }
	locked := func(d time.Duration) replicaChange { return func(s *replicaSite) { s.host("b").LockFor("ann", d) } }
	duringCopy := func(do func(*hosttest.Node)) replicaChange {
		return func(s *replicaSite) {
			s.host("a").CopyTime = 30 * time.Second
			m := s.host("b")
			m.Now = time.Now()
			m.After(15*time.Second, func() { do(m) })
		}
	}
	stoppedByHand := func(s *replicaSite) { s.host("b").StoppedUnits = []string{"db.service"} }
	autoRollback := func(s *replicaSite) { s.Deploy.GoBack = new(true) }
	clusterCheck := func(s *replicaSite) {
		failing("b", "app.service")(s)
		checkedUntilDeployed("a", "b")(s)
	}
	const pair, outside, both = "a@db b@db", "a@db -b@db", "a switched, b switched"
	for _, tt := range []struct {
		name, nodes string
		changes     changes
		// want has the verdicts, says is in the reason of a node that doesn't start, and order is that of the activations.
		want, says, order string
	}{
		{"all at once", pair, changes{allAtOnce}, both, "", "a b"},
		{"with reboots", pair, changes{allAtOnce, reboots}, both, "", ""},
		{"a waiting node leaves its place to a later one", "a@db b@db c", changes{paced(rollout.Policy{Parallel: 2})}, both + ", c switched", "", "c a b"},
		{"a healthy one outside the selection", outside, nil, "a switched", "", "a"},
		{"a failed one", outside, changes{failing("b", "old.service")}, "a not-started", "db=1: b is unavailable (old.service failed)", ""},
		{"other nodes go on", "a@db -b@db c", changes{failing("b", "old.service")}, "a not-started, c switched", "b is", "c"},
		{"the goal test", outside, changes{failing("b", "old.service"), goal(job.GoalTest)}, "a not-started", "b is", ""},
		{"the goal boot", outside, changes{failing("b", "old.service"), goal(job.GoalBoot)}, "a not-started", "b is", ""},
		{"only a reboot", outside, changes{failing("b", "old.service"), upToDate("a"), reboots}, "a not-started", "b is", ""},
		{"an unchanged node", outside, changes{failing("b", "old.service"), upToDate("a"), stepped("drain!/>", "answers?", "a")}, "a unchanged", "", ""},
		{"a step on an unchanged system", outside, changes{failing("b", "old.service"), upToDate("a"), stepped("", "tune?!")}, "a not-started", "b is", ""},
		{"a timer's job", outside, changes{failing("b", "job.service")}, "a switched", "", "a"},
		{"an ignored unit", outside, changes{failing("b", "old.service"), func(s *replicaSite) { s.node("b").IgnoreUnits = []string{"old.*"} }}, "a switched", "", "a"},
		{"a health check", outside, changes{stepped("", "answers?", "a")}, "a not-started", `the check "answers" fails`, ""},
		{"--no-steps", outside, changes{stepped("", "answers?", "a"), func(s *replicaSite) { s.NoSteps = true }}, "a switched", "", "a"},
		{"left drained", outside, changes{stepped("drain!/>", ""), func(s *replicaSite) {
			s.host("b").OpenSteps = []string{"run-1 before " + toplevel + " drain"}
		}}, "a not-started", "still drained", ""},
		{"no answer", outside, changes{silent("b")}, "a not-started", "b is unavailable (it doesn't answer)", ""},
		{"no login", outside, changes{func(s *replicaSite) { s.Replicas.Unusable = []string{"b"} }}, "a not-started", "SSH settings", ""},
		{"an optional host is offline", outside, changes{silent("b"), optional}, "a switched", "", "a"},
		{"an optional host has failed", outside, changes{failing("b", "old.service"), optional}, "a not-started", "b is", ""},
		{"we have lost an optional host", "b@db a@db", changes{optional, reboots, flawed("b", hosttest.FlawNoBoot), paced(rollout.Policy{MaxFailures: limit("5")})},
			"b unknown, a not-started", "b is unavailable", ""},
		{"another deploy ends", outside, changes{locked(40 * time.Second)}, "a switched", "", "a"},
		{"another deploy doesn't", outside, changes{locked(time.Hour)}, "a not-started", "ann@elsewhere is changing it", ""},
		{"the other fails during the copy", outside, changes{duringCopy(func(m *hosttest.Node) { m.FailUnit("old.service") })}, "a not-started", "old.service", ""},
		{"another deploy begins during the copy", outside, changes{duringCopy(func(m *hosttest.Node) { m.LockFor("ann", 20*time.Second) })}, "a switched", "", "a"},
		{"the first fails", pair, changes{allAtOnce, flawed("a", hosttest.FlawUnit)}, "a degraded, b not-started", "a is unavailable (app.service failed)", "a"},
		{"the first rolls back", pair, changes{autoRollback, flawed("a", hosttest.FlawUnit)}, "a returned, b not-started", "this run has failed there", "a a"},
		{"the first is refused", pair, changes{autoRollback, flawed("a", hosttest.FlawCheck)}, "a refused, b switched", "", "a b"},
		{"there is room beside the one that rolls back", "a@web b@web -c@web -d@web", changes{autoRollback, flawed("a", hosttest.FlawUnit)}, "a returned, b switched", "", "a a b"},
		{"--skip-offline lifts no limit", pair, changes{silent("b"), func(s *replicaSite) { s.node("b").MaySkip = true }}, "a not-started, b skipped", "doesn't answer", ""},
		{"a failed unit goes before a failed check", pair, changes{clusterCheck}, both, "", "b a"},
		{"even as the canary", pair, changes{clusterCheck, paced(rollout.Policy{Canary: 1})}, both, "", "b a"},
		{"but not if it depends on the other", pair, changes{clusterCheck, func(s *replicaSite) { s.node("b").Awaits = []string{"a"} }}, both, "", "a b"},
		{"a failed unit outside the run holds no broken one back", outside, changes{clusterCheck}, "a switched", "", "a"},
		{"a repair that waits for another repair", "a@db c@eu b@db d@eu", changes{failing("b", "app.service"), failing("d", "app.service"), paced(rollout.Policy{Batch: 1}), func(s *replicaSite) {
			s.node("b").Awaits = []string{"c"}
		}}, "a switched, c switched, b switched, d switched", "", "d c b a"},
		{"the first stays drained", pair, changes{stepped("drain!/>", "fail-"), paced(rollout.Policy{MaxFailures: limit("5")})}, "a after-failed, b not-started", "drained", "a"},
		{"the repair goes first", pair, changes{failing("b", "app.service")}, both, "", "b a"},
		{"also before a canary", pair, changes{failing("b", "app.service"), paced(rollout.Policy{Canary: 1})}, both, "", "b a"},
		{"and from a later batch", "a@db c b@db", changes{failing("b", "app.service"), paced(rollout.Policy{Batch: 2, Pause: time.Minute})}, "a switched, c switched, b switched", "", "c b a"},
		{"dependents stay behind", "a@db c b@db", changes{failing("b", "app.service"), paced(rollout.Policy{Batch: 1}), func(s *replicaSite) {
			s.node("c").Awaits = []string{"a"}
		}}, "a switched, c switched, b switched", "", "b a c"},
		{"the repair depends on the node that waits", pair, changes{failing("b", "app.service"), func(s *replicaSite) { s.node("b").Awaits = []string{"a"} }},
			"a not-started, b not-started", "b is unavailable", ""},
		{"the repair doesn't help", pair, changes{failing("b", "old.service"), paced(rollout.Policy{Canary: 1})}, "a not-started, b switched", "old.service", "b"},
		{"repairs take turns", pair, changes{allAtOnce, failing("a", "old.service"), failing("b", "old.service")}, both, "", "a b"},
		{"we break the first, and both have an old failure", pair, changes{failing("a", "old.service"), failing("b", "old.service"), flawed("a", hosttest.FlawUnit)},
			"a degraded, b not-started", "a is unavailable", "a"},
		{"we lose the first", pair, changes{failing("a", "old.service"), failing("b", "old.service"), reboots, flawed("a", hosttest.FlawNoBoot), paced(rollout.Policy{MaxFailures: limit("5")})},
			"a unknown, b not-started", "a is unavailable", ""},
		{"a check that failed before still fails", pair, changes{stepped("", "answers?")}, "a after-failed, b after-failed", "", "a b"},
		{"a check that passes only at its turn", outside, changes{stepped("", "on! answers? off!", "a")}, "a switched", "", "a"},
		{"a check without an answer is no reason for a repair", outside, changes{failing("b", "old.service"), stepped("", "answers?"), func(s *replicaSite) {
			delete(s.host("a").Checks, "answers")
		}}, "a not-started", "old.service", ""},
		{"a stopped service", outside, changes{stoppedByHand}, "a not-started", "b is unavailable (db.service stopped)", ""},
		{"two waits for other deploys", outside, changes{locked(55 * time.Second), func(s *replicaSite) {
			s.host("a").CopyTime = 100 * time.Second
			m := s.host("b")
			m.Now = time.Now()
			m.After(90*time.Second, func() { m.LockFor("bob", 40*time.Second) })
		}}, "a switched", "", "a"},
		{"several tags", "a@db@web -b@db -c@web -d@web -e@web", changes{silent("c"), silent("d")}, "a not-started", "web=50%: c is", ""},
		{"a share leaves room", "a@db@web -b@db -c@web -d@web -e@web", changes{silent("c")}, "a switched", "", "a"},
		{"lockstep", "a@db b@db c", changes{lockstep}, "a not-started, b not-started, c not-started", "lockstep would change a, b together", ""},
		{"lockstep with one change", pair, changes{lockstep, upToDate("b")}, "a switched, b unchanged", "", "a"},
		{"lockstep in batches", pair, changes{paced(rollout.Policy{Strategy: rollout.Lockstep, Batch: 1})}, both, "", "a b"},
		{"lockstep beside a failed one", outside, changes{lockstep, failing("b", "old.service"), upToDate("a"), reboots}, "a not-started", "old.service", ""},
		{"lockstep waits for another deploy", outside, changes{lockstep, locked(40 * time.Second)}, "a switched", "", "a"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newReplicaSite(t, toplevel, "db=1,eu=1,web=50%", tt.nodes)
				for _, change := range tt.changes {
					change(s)
				}
				got := s.deploy(t.Context())
				if got.verdicts() != tt.want || s.order() != tt.order {
					t.Fatalf("got %s in the order %q\nwant %s in the order %q\n%s\n%s", got.verdicts(), s.order(), tt.want, tt.order, got.reason("a"), s.NotableCalls())
				}
				if held := slices.IndexFunc(got.results, func(r report.Result) bool { return r.Verdict == verdict.NotStarted }); held >= 0 {
					r := got.results[held]
					if calls := strings.Fields(s.CallsOf(r.Node)); !strings.Contains(r.Reason.Whole(), tt.says) || len(lists.Without(calls, []string{"probe", "copy", "ask", "answers", "tune"})) > 0 {
						t.Errorf("%s: %s\ncalls: %s", r.Node, r.Reason.Whole(), calls)
					}
				}
			})
		})
	}
}

func TestReplicasUseAllTheirRoom(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		nodes := strings.Fields(names(40))
		s := newReplicaSite(t, toplevel, "web=25%", strings.Join(nodes, "@web ")+"@web")
		s.Rollout.Parallel = rollout.All
		if got := s.deploy(t.Context()).verdicts(); strings.Count(got, "switched") != 40 || s.mostAtOnce(nodes...) != 10 {
			t.Errorf("%d at once: %s", s.mostAtOnce(nodes...), got)
		}
	})
}

func TestAWaitingReplicaGetsItsCopy(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newReplicaSite(t, toplevel, "db=1", "a@db b@db")
		s.Rollout.Parallel = rollout.All
		s.deploy(t.Context())
		if slices.Index(s.Calls, "b copy") > slices.Index(s.Calls, "a accept finalize") {
			t.Error(s.NotableCalls())
		}
	})
}

func TestAnInterruptEndsTheWaitForAReplica(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newReplicaSite(t, toplevel, "db=1", "a@db -b@db")
		s.host("b").LockFor("ann", time.Hour)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		if got := s.deploy(ctx); got.reason("a") != "the run was interrupted" {
			t.Errorf("got %s: %s", got.verdicts(), got.reason("a"))
		}
	})
}

// Each deploy has read the other's host before either has taken a lock.
func TestTwoDeploysBeginOnTwoReplicasAtOnce(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newReplicaSite(t, toplevel, "db=1", "a@db b@db")
		nodes, verdicts := s.selected(), make([]verdict.Verdict, 2)
		sideBySide([]int{0, 1}, 2, func(i int) {
			s.host(nodes[i].Name).CopyTime = time.Second
			f := s.fleet(func(report.Record) {})
			f.Replicas, f.Source = s.Replicas, &job.Source{}
			f.Source.Deployer.Machine = "elsewhere"
			verdicts[i] = f.Run(t.Context(), nodes[i:i+1], nil)[0].Verdict
		})
		if !slices.Equal(verdicts, []verdict.Verdict{verdict.Switched, verdict.NotStarted}) {
			t.Errorf("got %v: %s", verdicts, s.NotableCalls())
		}
	})
}

func TestReplicasInARollback(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newReplicaSite(t, toplevel, "db=1", "a@db b@db -c@db")
		silent("c")(s)
		s.Rollout.Parallel, s.Rollback = rollout.All, &rollback.Request{}
		if got := s.deploy(t.Context()).verdicts(); got != "a switched, b switched" {
			t.Errorf("got %s: %s", got, s.Calls)
		}
	})
}

func TestBrokenReplicasRollBackFirst(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, policy := range []rollout.Policy{{}, {Parallel: rollout.All}, {Canary: 1}} {
		synctest.Test(t, func(t *testing.T) {
			s := newReplicaSite(t, toplevel, "db=1", "a@db b@db")
			failing("b", "app.service")(s)
			s.Rollout, s.Rollback = policy, &rollback.Request{}
			if got := s.deploy(t.Context()).verdicts(); got != "a switched, b switched" || s.order() != "b a" {
				t.Errorf("%+v: got %s in the order %q", policy, got, s.order())
			}
		})
	}
}

func TestReplicasGetSecretsInTurn(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for nodes, want := range inOrder(map[string]string{"a@db b@db": "a updated, b updated", "a@db -b@db -down@db": "a not-started"}) {
		synctest.Test(t, func(t *testing.T) {
			s := newReplicaSite(t, toplevel, "db=1", nodes)
			states := hosttest.ParseSecrets("db:changed")
			model, vault := hosttest.NodeWithSecrets(toplevel, states)
			for i, n := range s.all {
				s.all[i].Secrets, s.host(n.Name).SecretStates = model.Secrets, maps.Clone(states)
				upToDate(n.Name)(s)
				if n.Name == "down" {
					silent(n.Name)(s)
				}
			}
			s.Vault, s.Goal, s.Rollout.Parallel = vault, job.GoalSecrets, rollout.All
			if got := s.deploy(t.Context()).verdicts(); got != want {
				t.Errorf("got %s, want %s: %s", got, want, s.NotableCalls())
			}
		})
	}
}

func TestAPlanShowsWhoIsHeldBack(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	lockstep := func(batch int) replicaChange { return paced(rollout.Policy{Strategy: rollout.Lockstep, Batch: batch}) }
	for _, tt := range []struct {
		name, nodes string
		change      replicaChange
		want        verdict.Verdict
		says        string
	}{
		{"a healthy pair", "a@db b@db", func(*replicaSite) {}, "", ""},
		{"the other has failed", "a@db -b@db", failing("b", "app.service"), verdict.NotStarted, "b is unavailable (app.service failed)"},
		{"its deploy may repair it", "a@db b@db", failing("b", "app.service"), "", "held back until a deploy makes room"},
		{"nothing changes", "a@db -b@db", func(s *replicaSite) { upToDate("a")(s); silent("b")(s) }, verdict.Unchanged, ""},
		{"lockstep", "a@db b@db", lockstep(0), verdict.NotStarted, "lockstep would change a, b together"},
		{"lockstep in batches", "a@db b@db", lockstep(1), "", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newReplicaSite(t, toplevel, "db=1", tt.nodes)
			tt.change(s)
			a := s.plan(t.Context(), s.Fleet, s.selected(), nil, deploy.PlanOptions{})[0]
			text := a.Reason.Whole() + strings.Join(a.Warnings.Whole(), "\n")
			if a.Verdict != tt.want || !strings.Contains(text, tt.says) || strings.Contains(text, "maxUnavailable") != (tt.says != "") {
				t.Errorf("%s: got %q: %s", tt.name, a.Verdict, text)
			}
		})
	}
}

// Nobody has agreed to the deploy of a node that the question has shown as held back. A saved plan may wait for the repair.
func TestAHeldBackPlanAfterTheRepair(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for isSaved, want := range inOrder(map[bool]string{true: "a switched", false: "a not-started"}) {
		synctest.Test(t, func(t *testing.T) {
			s := newReplicaSite(t, toplevel, "db=1", "a@db -b@db")
			failing("b", "app.service")(s)
			if isSaved {
				s.Planned = map[string]report.Planned{"a": s.plan(t.Context(), s.Fleet, s.selected(), nil, deploy.PlanOptions{})[0]}
			} else {
				s.Preview(t.Context(), s.selected(), nil)
			}
			s.host("b").RepairUnits("app.service")
			if got := s.deploy(t.Context()); got.verdicts() != want {
				t.Errorf("saved: %v: got %s: %s", isSaved, got.verdicts(), got.reason("a"))
			}
		})
	}
}

// Whatever the pace, the order and the failures, a run ends and keeps its limits. Half of the fleets are healthy, and must finish.
func TestRandomReplicas(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for seed := range tooltest.Cases(100) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				random, isHealthy := rand.New(rand.NewPCG(seed+tooltest.Seed(t), 3)), seed%2 == 0
				pick := func(words ...string) string { return words[random.IntN(len(words))] }
				var words []string
				for name := range strings.FieldsSeq(names(2 + random.IntN(7))) {
					words = append(words, pick("", "", "", "-")+name+pick("@db", "@db", "@web", "@db@web", ""))
				}
				s := newReplicaSite(t, toplevel, "db=1,web="+pick("1", "2", "50%"), strings.Join(words, " "))
				s.Rollout = rollout.Policy{Parallel: []int{1, 2, rollout.All}[random.IntN(3)], Canary: random.IntN(3), Batch: 2 * random.IntN(3)}
				for i, n := range s.all {
					if i > 0 && random.IntN(5) == 0 {
						other := s.all[random.IntN(i)]
						s.all[i].Awaits = append(slices.Clone(other.Awaits), other.Name)
					}
					fates := []replicaChange{upToDate(n.Name), silent(n.Name), failing(n.Name, "app.service"), failing(n.Name, "old.service"), flawed(n.Name, hosttest.FlawUnit)}
					if fate := random.IntN(12); fate == 0 || (!isHealthy && fate < len(fates)) {
						fates[fate](s)
					}
				}
				for _, r := range s.deploy(t.Context()).results {
					if isHealthy && !r.Verdict.Good() {
						t.Errorf("%s of %q: %s: %s", r.Node, words, r.Verdict, r.Reason.Whole())
					}
				}
			})
		})
	}
}

func TestReplicasAreCheckedWithTheSystemThatTheyRun(t *testing.T) {
	toplevel, old := hosttest.WriteSystem(t, "new"), hosttest.WriteSystem(t, "old")
	synctest.Test(t, func(t *testing.T) {
		s := newReplicaSite(t, toplevel, "db=1", "a@db -b@db")
		stepped("", "answers?", "a", "b")(s)
		s.host("b").Running, s.node("b").Toplevel = old, storepath.MustParse(toplevel)
		got := ""
		s.Tools.Ask = func(a question.Asker) deploy.Asker {
			if a.Node.Name == "b" {
				got = a.Node.Toplevel.String()
			}
			return s.Asker(a)
		}
		if s.deploy(t.Context()); got != old {
			t.Errorf("$DEPLOY_SYSTEM is %q", got)
		}
	})
}

func TestReplicasWithOnlyProfiles(t *testing.T) {
	for state, says := range inOrder(map[string]string{"running": "its profile app is being activated", "failed": "profile app has not succeeded", "good": ""}) {
		synctest.Test(t, func(t *testing.T) {
			s := newReplicaSite(t, hosttest.PackageOf("unused", "system"), "db=1", "a@db -b@db")
			for i, n := range s.all {
				s.host(n.Name).AddProfile("app", nodemap.ProfileCustom, hosttest.PackageOf("app", "old"))
				s.all[i] = nodemap.Node{Name: n.Name, Tags: n.Tags, Selected: n.Selected, NoSystem: true, NoNixOS: true, Profiles: []nodemap.Profile{hosttest.ProfileNamed("app")}}
			}
			run := &hosttest.ProfileRun{Number: 1, ID: "theirs", Package: hosttest.PackageOf("app", "old"), State: "ended", Result: "1 0 -"}
			switch state {
			case "running":
				run.State, run.Result = "running", ""
			case "failed":
				run.Result = "1 1 -"
			}
			s.host("b").Profiles["app"].Runs = []*hosttest.ProfileRun{run}
			got := s.deploy(t.Context())
			if got.results[0].Verdict.Good() != (says == "") || !strings.Contains(got.reason("a"), says) {
				t.Errorf("%s: got %s: %s", state, got.verdicts(), got.reason("a"))
			}
		})
	}
}

// The check of b fails, and b lacks its program, as after an update of nixpkgs.
func TestReplicasThatLackTheProgramOfACheck(t *testing.T) {
	toplevel, built := hosttest.WriteSystem(t, "new"), hosttest.WriteSystem(t, "client")
	const warning = `counts b as available without the check "answers"`
	for program, want := range inOrder(map[string]string{built: "a not-started", hosttest.PackageOf("client", "unbuilt"): "a switched"}) {
		synctest.Test(t, func(t *testing.T) {
			s := newReplicaSite(t, toplevel, "db=1", "a@db -b@db")
			stepped("", "answers?", "a")(s)
			b := s.node("b")
			b.After[0].Check.Programs, b.Needs = []string{program}, []nodemap.Need{{Path: storepath.MustParse(program)}}
			s.host("b").Checks["lacks "+program] = true
			s.Tools.Copy = func(ctx context.Context, node string, h closure.Host, order closure.Job) (closure.Sent, error) {
				for _, need := range order.Needs {
					s.host(node).Valid[need.Path.String()] = true
				}
				return s.site.Copy(ctx, node, h, order)
			}
			plan := s.plan(t.Context(), s.Fleet, s.selected(), nil, deploy.PlanOptions{})[0]
			if !strings.Contains(strings.Join(plan.Warnings.Whole(), "\n"), warning) || s.HasCall("b copy") {
				t.Errorf("the plan warns of %q after %s", plan.Warnings.Whole(), s.NotableCalls())
			}
			hasWarned := false
			s.Emit = func(r report.Record) {
				if p := r.Progress; p != nil && p.Warning && strings.Contains(p.Text, warning) {
					hasWarned = true
				}
			}
			if got := s.deploy(t.Context()); got.verdicts() != want || hasWarned != (program != built) {
				t.Errorf("got %s, want %s: %s; warned: %v", got.verdicts(), want, got.reason("a"), hasWarned)
			}
		})
	}
}

// The deploy of a has its lock, and waits for one that has begun on b during its copy.
func TestAFreezeStopsAReplicaThatWaitsWithItsLock(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newReplicaSite(t, toplevel, "db=1", "a@db -b@db")
		a, b := s.host("a"), s.host("b")
		a.CopyTime, a.Now, b.Now = 3*time.Second, time.Now(), time.Now()
		b.After(2*time.Second, func() { b.LockFor("ann", 30*time.Second) })
		a.After(20*time.Second, func() { a.Freeze = annsFreeze.Line() })
		if got := s.deploy(t.Context()); got.verdicts() != "a refused" || got.reason("a") != frozenByAnn || a.WasActivated() {
			t.Errorf("got %s: %s\n%s", got.verdicts(), got.reason("a"), s.NotableCalls())
		}
	})
}

// The early probe of b shows nothing to do, so its turn begins beside that of a.
func TestReplicasObeyAStopRuleAfterTheirWait(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newReplicaSite(t, toplevel, "db=1", "a@db b@db")
		nodes := s.selected()
		r := s.Start(t.Context(), nodes)
		defer r.Abandon()
		defer r.ledger.close()
		if r.permit(t.Context(), r.nodes[0], true) != "" {
			t.Fatal("a has no room")
		}
		time.AfterFunc(time.Second, func() {
			r.mu.Lock()
			defer r.mu.Unlock()
			r.broken = "too many failures"
			r.ledger.end(report.Result{Node: "a", Verdict: verdict.BeforeFailed, HostChanged: verdict.No}, false)
		})
		if got := r.permit(t.Context(), r.nodes[1], false); got != "too many failures" {
			t.Errorf("the refusal is %q", got)
		}
	})
}

// The canary a has failed late, and the next run starts its units again.
func TestReplicasAreRevivedOnlyWithRoomAndWithoutAFreeze(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, strategy := range []rollout.Strategy{rollout.Serial, rollout.Lockstep} {
		for _, situation := range []string{"nothing is in the way", "the outage lasts", "a freeze comes after the probe", "another replica is changing"} {
			synctest.Test(t, func(t *testing.T) {
				s, nodes := siteWithLateFailure(t, toplevel, (*hosttest.Node).BeginOutage)
				s.Nodes["a"].InOutage = situation == "the outage lasts"
				got := s.runNodes(t.Context(), nodes, func(f *Fleet) {
					withCanary(f)
					f.Rollout.Strategy = strategy
					switch situation {
					case "a freeze comes after the probe":
						s.Nodes["a"].Fault = &hosttest.Fault{Kind: hosttest.FaultFreeze, At: "probe", Late: true}
					case "another replica is changing":
						nodes[0].Tags, nodes[1].Tags = []string{"db"}, []string{"db"}
						nodes[0], nodes[1] = nodes[1], nodes[0]
						f.Replicas = &Replicas{Budget: rollout.Budget{"db": {Given: true, Value: 1}}, Nodes: nodes[:2]}
						f.Rollout = rollout.Policy{Parallel: rollout.All}
					}
				})
				revived := slices.Index(s.Calls, "a revive")
				isRight := map[string]bool{
					"nothing is in the way":          revived >= 0 && got.verdicts() == "a unchanged, b switched, c switched",
					"the outage lasts":               revived >= 0 && got.verdicts() == "a degraded, b not-started, c not-started",
					"a freeze comes after the probe": revived < 0,
					"another replica is changing":    revived > slices.Index(s.Calls, "b accept finalize"),
				}
				if !isRight[situation] {
					t.Errorf("%s, %s: got %s: %s", situation, strategy, got.verdicts(), s.NotableCalls())
				}
			})
		}
	}
}
