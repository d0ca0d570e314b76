package fleet

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

var annsFreeze = host.Freeze{By: host.Deployer{User: "ann", Machine: "laptop"}, Time: time.Unix(1e9, 0), Reason: "orders get lost"}

const frozenByAnn = "the host was frozen by ann@laptop on 2001-09-09 01:46 UTC: orders get lost"

// frozenDeploy is a deploy of the node n, which a test arranges.
type frozenDeploy struct {
	*Fleet
	m    *hosttest.Node
	node *nodemap.Node
}

func (d frozenDeploy) freeze() { d.m.Freeze = annsFreeze.Line() }

func (d frozenDeploy) freezeAt(call string) {
	d.m.Fault = &hosttest.Fault{Kind: hosttest.FaultFreeze, At: call, Late: true}
}

func (d frozenDeploy) upToDate() {
	system := d.node.Toplevel.String()
	d.m.Running, d.m.SystemProfile, d.m.BootEntry, d.m.Booted, d.m.Valid[system] = system, system, system, system, true
}

func (d frozenDeploy) onlyAProfile() {
	d.m.AddProfile("app", nodemap.ProfileCustom, hosttest.PackageOf("app", "old"))
	*d.node = nodemap.Node{Name: "n", NoSystem: true, Profiles: []nodemap.Profile{hosttest.ProfileNamed("app")}}
}

func (d frozenDeploy) withoutLock() {
	d.onlyAProfile()
	d.m.OS, d.m.NonRoot = hosttest.MacOS, true
}

func (d frozenDeploy) steps(before, after string) {
	d.node.Before, d.node.After = hosttest.ParseSteps(before), hosttest.ParseSteps(after)
}

func TestDeploysOfAFrozenHost(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	const refused, refusedLate = "refused: " + frozenByAnn, "refused"
	for _, tt := range []struct {
		name    string
		arrange func(frozenDeploy)
		// thawed says that the host isn't frozen at first. did is "?" if the calls don't matter.
		thawed    bool
		want, did string
	}{
		{name: "a switch", arrange: func(frozenDeploy) {}, want: refused},
		{name: "boot", arrange: func(d frozenDeploy) { d.Goal = job.GoalBoot }, want: refused},
		{name: "test", arrange: func(d frozenDeploy) { d.Goal = job.GoalTest }, want: refused},
		{name: "--overwrite", arrange: func(d frozenDeploy) { d.Deploy.Overwrite = new(true) }, want: refused},
		{name: "with steps", arrange: func(d frozenDeploy) { d.steps("drain!/>", "enable!") }, want: refused},
		{name: "a profile", arrange: frozenDeploy.onlyAProfile, want: refused},
		{name: "a host without a lock", arrange: frozenDeploy.withoutLock, want: refused},
		{name: "it doesn't wait for the lock", arrange: func(d frozenDeploy) { d.m.LockFor("bob", time.Hour) }, want: refused},
		{name: "a damaged record", arrange: func(d frozenDeploy) { d.m.Freeze = "{" }, want: "refused"},
		{name: "a copy changes nothing", arrange: func(d frozenDeploy) { d.Goal = job.GoalPush }, want: "staged", did: "n copy"},
		{name: "a rollback", arrange: func(d frozenDeploy) { d.Rollback = &rollback.Request{} }, want: "switched", did: "?"},

		{name: "up to date", arrange: frozenDeploy.upToDate, want: "unchanged"},
		{name: "with a health check", arrange: func(d frozenDeploy) { d.upToDate(); d.steps("", "up?*"); d.m.Checks["up"] = true }, want: "unchanged", did: "?"},
		{name: "with a step that is done", arrange: func(d frozenDeploy) { d.upToDate(); d.steps("", "add?!"); d.m.Checks["add"] = true }, want: "unchanged", did: "?"},
		{name: "with a step that is due", arrange: func(d frozenDeploy) { d.upToDate(); d.steps("", "add?!"); d.m.Checks["add"] = false }, want: refused, did: "n ask add"},
		{name: "with a step that always acts", arrange: func(d frozenDeploy) { d.upToDate(); d.steps("dump!*", "") }, want: refused},
		{name: "with a new boot loader", arrange: func(d frozenDeploy) { d.upToDate(); d.InstallBootloader = true }, want: refused},
		{name: "with a reboot", arrange: func(d frozenDeploy) { d.upToDate(); d.m.Booted, d.Deploy.Reboot = "/old", new(nodemap.RebootAlways) }, want: refused},

		{name: "frozen during the copy", thawed: true, arrange: func(d frozenDeploy) { d.freezeAt("copy") }, want: refusedLate, did: "n copy, n test"},
		{name: "in lockstep", thawed: true, arrange: func(d frozenDeploy) { d.freezeAt("copy"); d.Rollout.Strategy = rollout.Lockstep }, want: refusedLate, did: "n copy, n test"},
		{name: "ahead of a boot entry", thawed: true, arrange: func(d frozenDeploy) { d.freezeAt("copy"); d.Goal = job.GoalBoot }, want: refusedLate, did: "n copy"},
		{name: "ahead of steps", thawed: true, arrange: func(d frozenDeploy) { d.freezeAt("copy"); d.steps("drain!/>", "") }, want: refusedLate, did: "n copy"},
		{name: "ahead of a profile", thawed: true, arrange: func(d frozenDeploy) { d.freezeAt("copy"); d.onlyAProfile() }, want: refusedLate, did: "n copy"},
		{name: "ahead of a profile without a lock", thawed: true, arrange: func(d frozenDeploy) { d.freezeAt("copy"); d.withoutLock() }, want: refusedLate, did: "n copy"},
		{name: "ahead of the only step", thawed: true, arrange: func(d frozenDeploy) { d.freezeAt("ask"); d.upToDate(); d.steps("", "add?!"); d.m.Checks["add"] = false }, want: refusedLate, did: "?"},
		{name: "during the wait for the lock", thawed: true, arrange: func(d frozenDeploy) {
			d.m.LockFor("bob", 30*time.Second)
			d.m.Now = time.Now()
			d.m.After(20*time.Second, d.freeze)
		}, want: refused},

		{name: "a deploy that has begun finishes", thawed: true, arrange: func(d frozenDeploy) { d.freezeAt("do drain"); d.steps("drain!/", "enable!") }, want: "switched", did: "?"},
		{name: "also after a lost connection", thawed: true, arrange: func(d frozenDeploy) {
			d.freezeAt("do drain")
			d.m.Fault.Next = &hosttest.Fault{Kind: hosttest.FaultLost, At: "phase before", Late: true}
			d.steps("drain!/", "enable!")
		}, want: "switched", did: "?"},
		{name: "also without a lock", thawed: true, arrange: func(d frozenDeploy) { d.freezeAt("do drain"); d.withoutLock(); d.steps("drain!/", "enable!") }, want: "switched", did: "?"},
		{name: "and reboots", thawed: true, arrange: func(d frozenDeploy) { d.freezeAt("finalize"); d.Deploy.Reboot = new(nodemap.RebootAlways) }, want: "switched", did: "?"},
		{name: "and rolls back by itself", thawed: true, arrange: func(d frozenDeploy) {
			d.freezeAt("test")
			d.m.Flaws, d.Deploy.GoBack = map[string]hosttest.Flaw{toplevel: hosttest.FlawUnit}, new(true)
		}, want: "returned", did: "?"},
		{name: "as does its guard", thawed: true, arrange: func(d frozenDeploy) {
			d.freezeAt("test")
			d.m.Flaws = map[string]hosttest.Flaw{toplevel: hosttest.FlawLocksOut}
		}, want: "rolled-back", did: "?"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				d := frozenDeploy{s.fleetWith(nil), s.Add("n"), &nodemap.Node{Name: "n", Toplevel: storepath.MustParse(toplevel)}}
				d.Call = advice.Call{Verb: "apply", Reaches: true, Repeats: true}
				if !tt.thawed {
					d.freeze()
				}
				tt.arrange(d)
				running, entry := d.m.Running, d.m.BootEntry
				r := s.apply(t.Context(), d.Fleet, []nodemap.Node{*d.node}, nil)[0]
				if tt.did == "?" {
					tt.did = s.NotableCalls()
				}
				s.ended(t, r, tt.want, tt.did)
				if d.m.Freeze == "" {
					t.Error("the host is not frozen")
				}
				if r.Verdict != verdict.Refused {
					return
				}
				if d.m.Running != running || d.m.BootEntry != entry || strings.Contains(tt.did, " do ") {
					t.Errorf("the host has changed: %s", tt.did)
				}
				lift := []report.Command{{Purpose: "lift", Line: "deploy-ssh freeze --on n --lift"}}
				if r.HostChanged != verdict.No || !slices.Equal(r.Commands, lift) || !strings.Contains(r.Reason.Whole(), "frozen") {
					t.Errorf("the result is %+v", r)
				}
			})
		})
	}
}

func TestAnIncidentWithAFreeze(t *testing.T) {
	good, toplevel := hosttest.WriteSystem(t, "good"), hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		m, nodes := s.Add("n"), []nodemap.Node{{Name: "n", Toplevel: storepath.MustParse(toplevel)}}
		fleet := func() *Fleet {
			return s.fleetWith(func(f *Fleet) { f.Call = advice.Call{Verb: "rollback", Reaches: true} })
		}
		freeze := func(who string, o deploy.FreezeOptions) report.Frozen {
			f := fleet()
			f.Source = &job.Source{Deployer: host.Deployer{User: who, Machine: "laptop"}}
			return f.Freeze(t.Context(), nodes, o)[0]
		}
		expect := func(r report.Frozen, before, after string) {
			t.Helper()
			describe := func(f *host.Freeze) string {
				f = cmp.Or(f, &host.Freeze{})
				return strings.TrimSpace(f.By.User + " " + f.Reason)
			}
			if r.Verdict != "" || describe(r.Before) != before || describe(r.Freeze) != after {
				t.Errorf("expected %q and then %q, got %+v", before, after, r)
			}
		}
		s.run(t, t.Context(), good, "n", nil)
		s.apply(t.Context(), fleet(), nodes, nil)
		offer := []report.Command{{Purpose: "freeze", Line: "deploy-ssh freeze --on n --reason 'rolled back'"}}
		if r := s.rollBack(fleet(), rollback.Request{}, nodes)[0]; !slices.Equal(r.Commands, offer) {
			t.Errorf("the rollback offers %v", r.Commands)
		}
		expect(freeze("ann", deploy.FreezeOptions{Lift: true}), "", "")
		expect(freeze("ann", deploy.FreezeOptions{Reason: "slow"}), "", "ann slow")
		expect(freeze("bob", deploy.FreezeOptions{}), "ann slow", "ann slow")

		m.LockFor("ci", 10*time.Second)
		r := freeze("bob", deploy.FreezeOptions{Reason: "down"})
		expect(r, "ann slow", "bob down")
		if len(r.Notes) != 1 || !strings.Contains(r.Notes[0], "the deploy by ci@elsewhere is under way") {
			t.Errorf("beside a deploy, the notes are %q", r.Notes)
		}
		time.Sleep(time.Minute)

		if p := s.plan(t.Context(), fleet(), nodes, nil, deploy.PlanOptions{})[0]; p.Verdict != verdict.Refused || !strings.Contains(p.Reason.Public(), ": down") {
			t.Errorf("the plan is %s: %s", p.Verdict, p.Reason)
		}
		st := s.status(t.Context(), fleet(), nodes)[0]
		if !slices.ContainsFunc(st.Findings, func(f report.Finding) bool { return strings.HasPrefix(f.Text, "frozen by bob") }) {
			t.Errorf("status finds %v", st.Findings)
		}
		if r := s.rollBack(fleet(), rollback.Request{To: 3}, nodes)[0]; r.Verdict != verdict.Switched || len(r.Commands) > 0 {
			t.Errorf("the rollback of the frozen host is %s, and offers %v", r.Verdict, r.Commands)
		}

		m.FailsNextCall = true
		if r := freeze("ann", deploy.FreezeOptions{Lift: true}); r.Verdict == "" {
			t.Error("--lift succeeds without an answer")
		}
		expect(freeze("ann", deploy.FreezeOptions{Lift: true}), "bob down", "")
		if r := s.apply(t.Context(), fleet(), nodes, nil)[0]; r.Verdict != verdict.Switched {
			t.Errorf("after --lift the deploy is %s: %s", r.Verdict, r.Reason)
		}
	})
}
