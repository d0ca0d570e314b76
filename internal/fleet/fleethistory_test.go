package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/flake/checkout"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// modelHost is what somebody knows about a host who has watched everything. The model reads nothing that the program records.
type modelHost struct {
	*hosttest.Node
	// good are the systems that have been in service, the latest last. failing is a failed system that still runs.
	good    []string
	failing string
	// restored says that the host has returned from its last deploy by itself, and no rollback has found that yet.
	restored bool
	// name stays, and node is what the map calls the host today.
	name, node string
	// broughtBy has the place in the stack of the change that brought each system, and tried that of its last deploy.
	broughtBy map[string]int
	tried     int
}

func (h *modelHost) current() string { return cmp.Or(h.failing, h.good[len(h.good)-1]) }

// modelCommit is a revision of the flake, with its systems by node.
type modelCommit struct {
	revision host.Revision
	systems  map[string]string
}

// modelRun is a deploy. before has the earlier system of each host that it has changed.
type modelRun struct {
	report history.Run
	commit *modelCommit
	at     int
	before map[string]string
}

// fleetWeek plays one random history of a fleet.
type fleetWeek struct {
	*site
	random *rand.Rand
	hosts  []*modelHost
	unused []string
	// runs are all deploys, the newest first.
	runs             []*modelRun
	story            []string
	isEarlierRelease bool
	// stack has the commit of each change, the oldest first. Places count from 1.
	stack []*modelCommit
}

func (w *fleetWeek) tell(format string, args ...any) {
	w.story[len(w.story)-1] += fmt.Sprintf(format, args...)
}

func (w *fleetWeek) fail(format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf("%s\n%s", fmt.Sprintf(format, args...), strings.Join(w.story, "\n"))
}

// some selects most of the hosts, and at least one.
func (w *fleetWeek) some() []*modelHost {
	sure := w.hosts[w.random.IntN(len(w.hosts))]
	return slices.DeleteFunc(slices.Clone(w.hosts), func(h *modelHost) bool { return h != sure && w.random.IntN(5) == 0 })
}

func nodesOfHosts(hosts []*modelHost) (nodes []nodemap.Node) {
	for _, h := range hosts {
		nodes = append(nodes, nodemap.Node{Name: h.node})
	}
	return nodes
}

// newCommit changes the systems of most hosts.
func (w *fleetWeek) newCommit() *modelCommit {
	c := &modelCommit{host.Revision{Commit: fmt.Sprintf("%040x", len(w.story))}, map[string]string{}}
	for _, h := range w.hosts {
		c.systems[h.name] = w.unused[0]
		if h.failing == "" && w.random.IntN(4) == 0 {
			c.systems[h.name] = h.current()
		}
	}
	w.unused = w.unused[1:]
	return c
}

// deploy brings a commit to hosts, some of which are down. With flawed, some of the new systems fail.
func (w *fleetWeek) deploy(c *modelCommit, hosts []*modelHost, flawed bool) *modelRun {
	run := &modelRun{commit: c, at: len(w.story), before: map[string]string{}}
	run.report.Head = history.Head{Verb: "apply", Goal: "switch", Time: time.Now(), Origin: history.Origin{Revision: &c.revision}}
	f, nodes := w.fleetWith(nil), nodesOfHosts(hosts)
	run.report.Name = history.NameAt(time.Now())
	if !w.isEarlierRelease {
		run.report.RunID = run.report.Name
		f.RunRecord = &host.RunRecord{ID: run.report.Name, Commit: c.revision.Commit}
	}
	f.Rollout.Canary, f.Checkout = w.random.IntN(2), &checkout.Checkout{}
	f.Source = &job.Source{Deployer: host.Deployer{Machine: "elsewhere"}, Revisions: map[string]*host.Revision{}}
	for i, h := range hosts {
		system := c.systems[h.name]
		nodes[i].Toplevel, f.Source.Revisions[h.node] = storepath.MustParse(system), &c.revision
		run.report.Nodes = append(run.report.Nodes, h.node)
		switch luck := w.random.IntN(9); {
		case luck == 0:
			h.Refuses = func() error { return hosttest.ErrRefused }
		case !flawed || system == h.current():
		case luck <= 2:
			h.Flaws[system], nodes[i].Deploy.GoBack = hosttest.FlawUnit, new(luck == 1 && h.failing == "")
		case luck == 3 && h.failing == "":
			h.Flaws[system] = hosttest.FlawLocksOut
		}
	}
	run.report.Records = w.watch(f, nodes, func() { run.report.Results = f.Run(w.t.Context(), nodes, nil) })
	for i, r := range run.report.Results {
		h, system := hosts[i], c.systems[hosts[i].name]
		h.Refuses = nil
		w.tell(" %s %s %s,", h.name, short(system), r.Verdict)
		if !h.WasActivated() {
			continue
		}
		if len(w.stack) == 0 || w.stack[len(w.stack)-1] != c {
			w.stack = append(w.stack, c)
		}
		run.before[h.name], h.restored = h.current(), h.Running != system
		h.broughtBy[system], h.tried = len(w.stack), len(w.stack)
		if h.SystemProfile == system {
			h.good, h.failing = append(h.good, system), ""
		} else if h.Running == system {
			h.failing = system
		}
	}
	w.runs = slices.Insert(w.runs, 0, run)
	return run
}

// deployWithEarlierRelease leaves no history on the hosts, and no ids in the report.
func (w *fleetWeek) deployWithEarlierRelease() {
	run := w.deploy(w.newCommit(), w.some(), false)
	for _, r := range run.report.Records {
		if r.Announce != nil {
			r.Announce.ID = ""
		}
	}
	for _, h := range w.hosts {
		h.Update(func() { h.Changes = nil })
	}
}

// rollBack runs a rollback as the pipeline does.
func (s *site) rollBack(f *Fleet, back rollback.Request, nodes []nodemap.Node) []report.Result {
	back.Started = time.Now()
	f.Rollback, f.Source = &back, &job.Source{Deployer: host.Deployer{Machine: "elsewhere"}}
	run := f.Start(s.t.Context(), nodes)
	run.ShowTargets(s.t.Context())
	return run.Deploy(s.t.Context(), nil)
}

// expect runs a rollback under the oracle, and compares its success on each node.
func (w *fleetWeek) expect(back rollback.Request, hosts []*modelHost, succeeds map[string]bool) {
	f, nodes := w.fleetWith(nil), nodesOfHosts(hosts)
	f.Rollout.Canary = 1
	if w.random.IntN(4) == 0 {
		f.Rollout.Strategy = rollout.Lockstep
	}
	var results []report.Result
	w.watch(f, nodes, func() { results = w.rollBack(f, back, nodes) })
	for i, r := range results {
		w.tell(" %s %s,", r.Node, r.Verdict)
		if r.Verdict.Good() != succeeds[hosts[i].name] {
			w.fail("%s is %s: %s %q", r.Node, r.Verdict, r.Reason, r.Notes)
		}
	}
}

// stepBack is what one plain rollback should do to a host. It reports whether that succeeds.
func (w *fleetWeek) stepBack(h *modelHost) bool {
	switch {
	case h.restored:
		h.restored = false
		return true
	case h.failing != "":
		h.failing = ""
	case len(h.good) == 1:
		return false
	default:
		h.good = h.good[:len(h.good)-1]
	}
	return true
}

// change is the place of the newest change that the host still has; 0 for its first system.
func (h *modelHost) change() int {
	if h.restored {
		return h.tried
	}
	return h.broughtBy[h.current()]
}

// undoLastChange rolls back without names.
func (w *fleetWeek) undoLastChange(hosts []*modelHost) {
	var back rollback.Request
	last := 0
	for _, h := range hosts {
		last = max(last, h.change())
		back.Unnamed = append(back.Unnamed, h.node)
	}
	succeeds := map[string]bool{}
	for _, h := range hosts {
		succeeds[h.name] = h.change() != last || w.stepBack(h)
	}
	w.expect(back, hosts, succeeds)
}

// deployWithoutRunRecords is a release that keeps a history, but doesn't name its runs there.
func (w *fleetWeek) deployWithoutRunRecords() {
	w.isEarlierRelease = true
	w.deploy(w.newCommit(), w.some(), true)
	w.isEarlierRelease = false
}

// undo takes a run back, twice.
func (w *fleetWeek) undo(run *modelRun) {
	w.tell(" %d:", run.at)
	changed := map[string]rollback.PastDeploy{}
	for node, past := range run.report.Changed() {
		changed[w.hosts[node[len(node)-1]-'a'].node] = past
	}
	for _, h := range w.hosts {
		if _, got := changed[h.node]; got != (run.before[h.name] != "") {
			w.fail("the report is wrong about whether the run changed %s", h.name)
		}
	}
	hosts := slices.DeleteFunc(slices.Clone(w.hosts), func(h *modelHost) bool { return run.before[h.name] == "" })
	succeeds := map[string]bool{}
	for _, h := range hosts {
		earlier := slices.Index(h.good, run.before[h.name])
		if earlier >= 0 && h.current() == run.commit.systems[h.name] {
			h.good, h.failing, h.restored = h.good[:earlier+1], "", false
		}
		succeeds[h.name] = h.current() == run.before[h.name]
	}
	back := rollback.Request{Undo: changed}
	if run != w.runs[len(w.runs)-1] && run.report.RunID != "" && w.random.IntN(2) == 0 {
		back.Undo = map[string]rollback.PastDeploy{}
		back.Evidence.Given = &lastchange.Attempt{ID: run.report.Name}
	}
	w.expect(back, hosts, succeeds)
	time.Sleep(time.Minute)
	w.expect(rollback.Request{Undo: changed}, hosts, succeeds)
	for _, h := range hosts {
		if h.WasChanged() {
			w.fail("repeating it has changed %s", h.name)
		}
	}
}

var fleetEvents = map[string]func(*fleetWeek){
	"deploy":               func(w *fleetWeek) { w.deploy(w.newCommit(), w.some(), true) },
	"deploy a good commit": func(w *fleetWeek) { w.deploy(w.newCommit(), w.hosts, false) },
	"deploy in two runs": func(w *fleetWeek) {
		c := w.newCommit()
		w.deploy(c, w.hosts[:1], false)
		time.Sleep(time.Minute)
		w.story = append(w.story, "and the rest")
		w.deploy(c, w.hosts, true)
	},
	"deploy host by host": func(w *fleetWeek) {
		c := w.newCommit()
		for _, h := range w.some() {
			w.deploy(c, []*modelHost{h}, true)
			time.Sleep(time.Hour)
		}
	},
	"deploy without run records": (*fleetWeek).deployWithoutRunRecords,
	"rename a node": func(w *fleetWeek) {
		h := w.some()[0]
		h.node = "new-" + h.node
		h.Node = w.AddOn(h.node, h.Machine)
	},
	"rollback":        func(w *fleetWeek) { w.undoLastChange(w.hosts) },
	"rollback by tag": func(w *fleetWeek) { w.undoLastChange(w.some()) },
	"rollback twice": func(w *fleetWeek) {
		w.undoLastChange(w.hosts)
		time.Sleep(time.Minute)
		w.undoLastChange(w.hosts)
	},
	"rollback by name": func(w *fleetWeek) {
		hosts, succeeds := w.some(), map[string]bool{}
		for _, h := range hosts {
			succeeds[h.name] = w.stepBack(h)
		}
		w.expect(rollback.Request{}, hosts, succeeds)
	},
	"two operators roll back": func(w *fleetWeek) {
		hosts := w.some()
		var theirs []nodemap.Node
		var busy time.Duration
		for _, h := range hosts {
			theirs = append(theirs, nodemap.Node{Name: "their-" + h.name})
			before := h.current()
			w.stepBack(h)
			if h.current() != before {
				busy += h.SwitchTime
			}
		}
		// The second operator starts at any time before the first one has finished.
		delay := busy * time.Duration(w.random.IntN(7)) / 7
		w.tell(" %d hosts, %v apart", len(hosts), delay)
		var both sync.WaitGroup
		both.Go(func() { w.rollBack(w.fleetWith(nil), rollback.Request{}, nodesOfHosts(hosts)) })
		time.Sleep(delay)
		results := w.rollBack(w.fleetWith(nil), rollback.Request{}, theirs)
		both.Wait()
		for i, r := range results {
			if !r.Verdict.Good() && (r.Verdict != verdict.Refused || len(hosts[i].good) > 1) {
				w.fail("%s is %s: %s", r.Node, r.Verdict, r.Reason)
			}
		}
	},
	"undo the last run": func(w *fleetWeek) { w.undo(w.runs[0]) },
	"undo any run":      func(w *fleetWeek) { w.undo(w.runs[w.random.IntN(len(w.runs))]) },
}

// TestRandomHistoriesOfFleets compares every host with the model after each deploy and rollback of a fleet.
func TestRandomHistoriesOfFleets(t *testing.T) {
	t.Parallel()
	const length = 8
	var systems []string
	for i := range length + 1 {
		systems = append(systems, hosttest.WriteSystem(t, fmt.Sprint("s", i)))
	}
	names := slices.Sorted(maps.Keys(fleetEvents))
	for seed := range uint64(historiesToPlay()) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := &fleetWeek{site: newSite(t), random: rand.New(rand.NewPCG(seed+tooltest.Seed(t), 1)), unused: systems[1:]}
				for _, name := range []string{"a", "b", "c"} {
					m := w.Add(name)
					m.StartsNewest = name == "b"
					w.AddOn("their-"+name, m.Machine)
					m.Generations, m.Generation, m.SwitchTime, m.Flaws = map[int]string{}, 1, 2*time.Second, map[string]hosttest.Flaw{}
					m.Running, m.SystemProfile, m.BootEntry, m.Booted = systems[0], systems[0], systems[0], systems[0]
					m.Update(func() { m.TouchLink(&m.BootedLink) })
					w.hosts = append(w.hosts, &modelHost{Node: m, name: name, node: name, broughtBy: map[string]int{}, good: []string{systems[0]}})
				}
				for i := range length {
					name := names[w.random.IntN(len(names))]
					event := fleetEvents[name]
					if i == 0 {
						name, event = "an earlier release deploys", (*fleetWeek).deployWithEarlierRelease
					}
					w.story = append(w.story, name)
					event(w)
					time.Sleep(time.Hour)
					for _, h := range w.hosts {
						if boots := h.good[len(h.good)-1]; h.Running != h.current() || h.BootEntry != boots {
							w.fail("%s runs %s and boots %s, want %s and %s", h.name, short(h.Running), short(h.BootEntry), short(h.current()), short(boots))
						}
					}
				}
			})
		})
	}
}

func TestStopRulesOfARollback(t *testing.T) {
	t.Parallel()
	canary, none := rollout.Policy{Canary: 1}, rollout.Policy{MaxFailures: limit("0")}
	for name, c := range map[string]struct {
		policy rollout.Policy
		back   rollback.Request
		down   bool
		want   verdict.Verdict
	}{
		"the map's canary is down":   {canary, rollback.Request{}, true, verdict.Switched},
		"the map allows no failure":  {none, rollback.Request{}, true, verdict.Switched},
		"the map's canary fails":     {canary, rollback.Request{}, false, verdict.NotStarted},
		"--canary":                   {canary, rollback.Request{CanaryGiven: true}, true, verdict.NotStarted},
		"--max-failures":             {none, rollback.Request{MaxFailuresGiven: true}, true, verdict.NotStarted},
		"a flag for the other rule":  {canary, rollback.Request{MaxFailuresGiven: true}, true, verdict.Switched},
		"down in the map's lockstep": {rollout.Policy{Strategy: rollout.Lockstep, MaxFailures: limit("0")}, rollback.Request{}, true, verdict.Switched},
	} {
		good, bad := hosttest.WriteSystem(t, "good"), hosttest.WriteSystem(t, "bad")
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				a := s.Add("a")
				s.Add("b")
				s.run(t, t.Context(), good, "a b", nil)
				s.run(t, t.Context(), bad, "a b", nil)
				a.Flaws = map[string]hosttest.Flaw{good: hosttest.FlawUnit}
				if c.down {
					a.Refuses = func() error { return hosttest.ErrRefused }
				}
				var records []report.Record
				f := s.fleet(func(r report.Record) { records = append(records, r) })
				f.Rollout = c.policy
				results := s.rollBack(f, c.back, []nodemap.Node{{Name: "a"}, {Name: "b"}})
				if results[0].Verdict.Good() || results[1].Verdict != c.want {
					t.Errorf("%s, want a to fail and b %s", fleetRun{results: results}.verdicts(), c.want)
				}
				if p := records[1].Progress; p == nil || p.Node != "b" || !strings.HasPrefix(p.Text, "will roll back to generation") {
					t.Errorf("the second record is not the target of b: %+v", p)
				}
			})
		})
	}
}
