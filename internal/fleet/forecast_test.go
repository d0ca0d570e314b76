package fleet

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// randomFleet has replicas, dependencies and hosts in any state that a plan can foresee the end of.
func randomFleet(t *testing.T, toplevel string, random *rand.Rand) (s *replicaSite, unbuilt map[string]error, story string) {
	pick := func(words ...string) string { return words[random.IntN(len(words))] }
	var words []string
	for name := range strings.FieldsSeq(names(2 + random.IntN(7))) {
		words = append(words, pick("", "", "", "", "", "", "-")+name+pick("@db", "@db", "@web", "@web", "@db@web", ""))
	}
	s = newReplicaSite(t, toplevel, "db=1,web="+pick("1", "2", "50%"), strings.Join(words, " "))
	s.Rollout = rollout.Policy{Parallel: []int{1, 2, 3, rollout.All}[random.IntN(4)], Canary: random.IntN(3), Batch: 3 * random.IntN(2)}
	if random.IntN(6) == 0 {
		s.Rollout.Strategy = rollout.Lockstep
	}
	// A node that ends at once races with the start of the next ones, so in parallel nothing may hinge on it.
	isParallel := s.Rollout.Chosen() == rollout.Parallel
	if !isParallel && random.IntN(4) == 0 {
		s.Rollout.MaxFailures = limit(pick("0", "1"))
	}
	unbuilt = map[string]error{}
	var sick, awaitable []string
	for i, n := range s.all {
		for range []int{0, 0, 0, 0, 1, 2}[random.IntN(6)] {
			if len(awaitable) > 0 {
				other := s.node(pick(awaitable...))
				s.all[i].Awaits = lists.Union(s.all[i].Awaits, other.Awaits, []string{other.Name})
			}
		}
		fate := pick("", "", "", "", "", "", "", "", "same", "same", "failed", "failed", "sick", "silent", "unbuilt", "late")
		endsAtOnce := fate == "same" || fate == "silent" || fate == "unbuilt"
		if isParallel && s.Rollout.Canary > 1 && endsAtOnce {
			fate = "same"
		}
		if isParallel && fate == "late" { // its units wait for room during its turn, which the forecast doesn't time
			fate = "failed"
		}
		switch fate {
		case "late":
			failedLate(n.Name)(s)
		case "same":
			upToDate(n.Name)(s)
		case "failed":
			failing(n.Name, "app.service")(s)
		case "sick":
			sick = append(sick, n.Name)
		case "silent":
			silent(n.Name)(s)
		case "unbuilt":
			unbuilt[n.Name] = errors.New("it does not build")
		}
		if !isParallel || !endsAtOnce {
			awaitable = append(awaitable, n.Name)
		}
		words[i] += fmt.Sprintf(":%s%v", fate, s.all[i].Awaits)
	}
	if len(sick) > 0 {
		checkedUntilDeployed(sick...)(s)
	}
	return s, unbuilt, fmt.Sprintf("%v, %+v: %s", s.Replicas.Budget, s.Rollout, strings.Join(words, " "))
}

// failedLate deploys a node alone, and has a unit fail in its watch for a reason that is gone afterwards.
func failedLate(node string) replicaChange {
	return func(s *replicaSite) {
		m, alone := s.host(node), nodemap.Node{Name: node, Toplevel: storepath.MustParse(s.toplevel)}
		got := s.runNodes(s.t.Context(), []nodemap.Node{alone}, func(f *Fleet) {
			recordsRun(f)
			f.Rollout.Watch = time.Minute
			afterResult(f, m, (*hosttest.Node).BeginOutage)
		})
		if got.results[0].Verdict.Good() {
			s.t.Fatal(got.verdicts())
		}
		m.InOutage, s.Site.Calls = false, nil
	}
}

// takenSteps deploys with switches that end in the order in which they began. It returns the nodes that have switched, in groups
// that began together.
func (s *replicaSite) takenSteps(t *testing.T, unbuilt map[string]error) (steps [][]string, results []report.Result) {
	const switchTime, lead = 4 * time.Minute, 4 * time.Second
	var begun []string
	began, switchedAt, emit := time.Now(), map[string]time.Duration{}, s.Emit
	s.Emit = func(r report.Record) {
		if r.Announce != nil {
			begun = append(begun, r.Announce.Node)
			s.host(r.Announce.Node).SwitchTime = switchTime + time.Duration(len(begun))*lead
			switchedAt[r.Announce.Node] = time.Since(began)
		}
		emit(r)
	}
	results = s.apply(t.Context(), s.Fleet, s.selected(), unbuilt)
	switched := lists.Intersect(begun, strings.Fields(s.order()))
	last := -switchTime
	for _, node := range switched {
		if switchedAt[node]-last > switchTime/2 {
			steps = append(steps, nil)
		}
		steps[len(steps)-1] = append(steps[len(steps)-1], node)
		last = switchedAt[node]
	}
	return steps, results
}

func plannedSteps(all []report.Planned) (steps [][]string) {
	starting := lists.Filter(all, func(n report.Planned) bool { return n.Turn != nil && n.Turn.Never == "" })
	slices.SortFunc(starting, func(a, b report.Planned) int { return a.Turn.Place - b.Turn.Place })
	for _, step := range report.GroupBy(starting, func(n report.Planned) int { return n.Turn.Step }) {
		steps = append(steps, lists.Map(step, func(n report.Planned) string { return n.Node }))
	}
	return steps
}

// For any fleet, the order in a plan is the one that a deploy takes, and so are its refusals. A preview binds its run, so that
// a false refusal would come true. Each fleet is therefore planned without one, and every third with one as well.
func TestADeployTakesTheOrderOfItsPlan(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for seed := range tooltest.Cases(200) {
		for _, isPreview := range []bool{false, true} {
			if isPreview && seed%3 != 0 {
				continue
			}
			t.Run(fmt.Sprint(seed, isPreview), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s, unbuilt, story := randomFleet(t, toplevel, rand.New(rand.NewPCG(seed+tooltest.Seed(t), 193)))
					var planned []report.Planned
					if isPreview {
						planned = s.Preview(t.Context(), s.selected(), unbuilt)
					} else {
						planned = s.plan(t.Context(), s.Fleet, s.selected(), unbuilt, deploy.PlanOptions{})
					}
					taken, results := s.takenSteps(t, unbuilt)
					if diff := cmp.Diff(plannedSteps(planned), taken); diff != "" {
						t.Fatalf("%s\nplanned %v, took %v: %s", story, plannedSteps(planned), taken, fleetRun{results: results}.verdicts())
					}
					for i, plan := range planned {
						isHeld := plan.Verdict == verdict.NotStarted && plan.Next != ""
						if result := results[i]; isHeld && (result.Verdict != verdict.NotStarted || result.Next != plan.Next) {
							t.Errorf("%s\n%s: the plan says %q, and the deploy %s: %s: %q", story, plan.Node, plan.Next, result.Verdict, result.Reason.Whole(), result.Next)
						}
					}
				})
			})
		}
	}
}

func commandLines(commands []report.Command) string {
	return strings.Join(lists.Map(commands, func(c report.Command) string { return c.Line }), "; ")
}

func callTo(verb string) advice.Call {
	return advice.Call{Verb: verb, Reaches: true, Repeats: true, Bare: func(string) bool { return true }}
}

func TestAPlanExpectsALateFailureToBeRepaired(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, nodes := range []string{"a@db b@db", "b@db a@db"} {
		for _, policy := range []rollout.Policy{{}, {Canary: 1}, {Parallel: rollout.All}} {
			synctest.Test(t, func(t *testing.T) {
				s := newReplicaSite(t, toplevel, "db=1", nodes)
				failedLate("a")(s)
				s.Rollout = policy
				planned := plannedSteps(s.Preview(t.Context(), s.selected(), nil))
				if got := s.deploy(t.Context()); !strings.Contains(got.verdicts(), "b switched") {
					t.Errorf("%s, %+v: planned %v, and got %s: %s", nodes, policy, planned, got.verdicts(), got.reason("b"))
				}
			})
		}
	}
}

func TestBothVerbsUnblockASchedule(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	const want = "deploy-ssh apply b; deploy-ssh apply; deploy-ssh apply --max-unavailable db=2"
	for _, policy := range []rollout.Policy{{}, {Canary: 1}, {Strategy: rollout.Lockstep}} {
		synctest.Test(t, func(t *testing.T) {
			s := newReplicaSite(t, toplevel, "db=1", "a@db b@db")
			failing("b", "app.service")(s)
			s.node("b").Awaits, s.Rollout = []string{"a"}, policy
			s.Call = callTo("plan")
			for _, plan := range s.plan(t.Context(), s.Fleet, s.selected(), nil, deploy.PlanOptions{}) {
				if plan.Verdict != verdict.NotStarted || commandLines(plan.Commands) != want {
					t.Errorf("%+v: the plan of %s is %q, with %s", policy, plan.Node, plan.Verdict, commandLines(plan.Commands))
				}
			}
			s.Call = callTo("apply")
			for _, result := range s.deploy(t.Context()).results {
				if result.Verdict != verdict.NotStarted || commandLines(result.Commands) != want {
					t.Errorf("%+v: %s is %s, with %s", policy, result.Node, result.Verdict, commandLines(result.Commands))
				}
			}
			s.node("a").Selected = false
			if got := s.deploy(t.Context()).verdicts(); got != "b switched" {
				t.Errorf("%+v: the first command gives %s", policy, got)
			}
		})
	}
}

// A rollback repairs app.service, and never old.service. These hosts can't tell what it restarts, so that may be any unit.
func TestARollbackSparesTheLastHealthyReplica(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	type changes = []replicaChange
	staysDown, allAtOnce := failing("b", "old.service"), paced(rollout.Policy{Parallel: rollout.All})
	named := func(s *replicaSite) { s.Replicas.Named = []string{"a"} }
	awaits := func(node string, others ...string) replicaChange {
		return func(s *replicaSite) { s.node(node).Awaits = others }
	}
	runs := func(units ...string) replicaChange { return func(s *replicaSite) { s.host("a").ListedUnits = units } }
	const pair, both, spared = "a@db b@db", "a switched, b switched", "a not-started, b switched"
	for _, tt := range []struct {
		name, nodes string
		changes     changes
		want        string
		warns       bool
	}{
		{"the partner stays down", pair, changes{staysDown}, spared, false},
		{"all at once", pair, changes{staysDown, allAtOnce}, spared, false},
		{"the healthy one is the canary", pair, changes{staysDown, paced(rollout.Policy{Canary: 1})}, spared, false},
		{"the partner depends on it", pair, changes{staysDown, awaits("b", "a")}, spared, false},
		{"and it is the canary", pair, changes{staysDown, awaits("b", "a"), paced(rollout.Policy{Canary: 1})}, spared, false},
		{"through another node", "a@db c b@db", changes{staysDown, awaits("c", "a"), awaits("b", "a", "c")}, "a not-started, c switched, b switched", false},
		{"a dependent partner is cured", pair, changes{failing("b", "app.service"), awaits("b", "a")}, both, false},
		{"the limit has room for both", "a@web b@web -c@web", changes{staysDown, silent("c"), allAtOnce}, spared, false},
		{"and the partner is cured", "a@web b@web -c@web", changes{failing("b", "app.service"), silent("c"), allAtOnce}, both, false},
		{"lockstep can't wait", "a@web b@web -c@web", changes{staysDown, silent("c"), paced(rollout.Policy{Strategy: rollout.Lockstep})}, both, false},
		{"it runs that unit", pair, changes{staysDown, runs("sshd.service", "old.service")}, spared, false},
		{"it doesn't have that unit", pair, changes{staysDown, runs("sshd.service")}, both, false},
		{"it is named", pair, changes{staysDown, named}, both, true},
		{"the partner is cured", pair, changes{failing("b", "app.service"), named}, both, false},
		{"the partner is silent", pair, changes{silent("b")}, "a switched, b unreachable", false},
		{"both are down", pair, changes{staysDown, failing("a", "old.service")}, both, false},
		{"the partner has not rolled back", "a@db -b@db", changes{staysDown}, "a switched", false},
		{"a third is healthy", "a@db b@db -c@db", changes{staysDown}, both, false},
		{"a third is silent", "a@db b@db -c@db", changes{staysDown, silent("c")}, spared, false},
		{"a third is healthy after its own rollback", "a@web b@web c@web", changes{staysDown, allAtOnce}, both + ", c switched", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newReplicaSite(t, toplevel, "db=1,web=2", tt.nodes)
				s.Rollback, s.Source, s.Call = &rollback.Request{}, &job.Source{}, callTo("rollback")
				hasWarned := false
				s.Emit = func(r report.Record) {
					hasWarned = hasWarned || (r.Progress != nil && r.Progress.Warning && strings.Contains(r.Progress.Text, "last healthy"))
				}
				for _, change := range tt.changes {
					change(s)
				}
				got := s.deploy(t.Context())
				if got.verdicts() != tt.want || hasWarned != tt.warns {
					t.Fatalf("got %s: %s; warned: %v", got.verdicts(), got.reason("a"), hasWarned)
				}
				if !strings.HasPrefix(tt.want, "a not-started") {
					return
				}
				if line := commandLines(got.results[0].Commands); s.host("a").WasActivated() || !strings.HasPrefix(line, "deploy-ssh rollback a --to ") {
					t.Errorf("it offers %q after %s", line, s.NotableCalls())
				}
				s.node("b").Selected, s.Rollback = false, &rollback.Request{}
				if again := s.deploy(t.Context()).verdicts(); !strings.HasPrefix(again, "a not-started") {
					t.Errorf("a retry gives %s", again)
				}
			})
		})
	}
}

func TestARollbackDoesNotWaitAgainForAnOfflineReplica(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newReplicaSite(t, toplevel, "db=1", "a@db b@db")
		s.Rollback = &rollback.Request{}
		s.node("b").Optional, s.node("b").MaySkip = true, true
		tries := 0
		s.host("b").Refuses = func() error {
			tries++
			return hosttest.ErrRefused
		}
		s.Offline = s.FindOffline(t.Context(), s.selected())
		tries = 0
		if got := s.deploy(t.Context()).verdicts(); got != "a switched, b skipped" || tries > 0 {
			t.Errorf("got %s after %d more connections", got, tries)
		}
	})
}
