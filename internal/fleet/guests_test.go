package fleet

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

const stillLost = "still down since an earlier deploy: shop"

// dockerHost has a running container, which the activation of its node's system stops.
func dockerHost(t *testing.T, toplevel string) colleague {
	s := newSite(t)
	m := s.Add("n")
	old := hosttest.WriteSystem(t, "old")
	m.Running, m.SystemProfile, m.BootEntry, m.Valid[old] = old, old, old, true
	m.Docker = hosttest.Docker{Shop: "running", RestartsIn: []string{toplevel}}
	return colleague{site: s, m: m, node: nodemap.Node{Name: "n", Toplevel: storepath.MustParse(toplevel)}}
}

func (c colleague) deploy(change func(*Fleet)) report.Result {
	f := c.fleet()
	if change != nil {
		change(f)
	}
	return c.apply(c.t.Context(), f, []nodemap.Node{c.node}, nil)[0]
}

// expectLoss checks whether the host has a record, and whether status and plan name the container.
func (c colleague) expectLoss(isLost bool) {
	c.t.Helper()
	status := c.status()
	inStatus := strings.Contains(fmt.Sprint(status.Findings), stillLost) && status.Condition == report.Broken
	inPlan := strings.Contains(fmt.Sprint(c.plan(nil).Warnings), stillLost)
	if hasRecord := c.m.Docker.Record != ""; hasRecord != isLost || inStatus != isLost || inPlan != isLost {
		c.t.Errorf("expected a loss: %t, got the record %q, the findings %v, and in the plan: %t", isLost, c.m.Docker.Record, status.Findings, inPlan)
	}
}

func TestALostContainerIsRemembered(t *testing.T) {
	toplevel, other := hosttest.WriteSystem(t, "new"), hosttest.WriteSystem(t, "other")
	goal := func(g job.Goal) func(*Fleet) { return func(f *Fleet) { f.Goal = g } }
	accept := func(f *Fleet) { f.AcceptDegraded = true }
	shop := func(state string) func(*colleague) { return func(c *colleague) { c.m.Docker.Shop = state } }
	reboot := func(c *colleague) { c.m.Update(c.m.Reboot) }
	bootInto := func(c *colleague) {
		c.deploy(goal(job.GoalBoot))
		reboot(c)
	}
	for _, tt := range []struct {
		name string
		// meanwhile follows the deploy that has lost the container, and flags are those of the next one.
		meanwhile func(*colleague)
		flags     func(*Fleet)
		want      verdict.Verdict
		namesIt   bool
		staysLost bool
	}{
		{name: "a retry", want: verdict.Degraded, namesIt: true, staysLost: true},
		{name: "a retry as a test", flags: goal(job.GoalTest), want: verdict.Degraded, namesIt: true, staysLost: true},
		{name: "it is back", meanwhile: shop("running"), want: verdict.Switched},
		{name: "it was removed", meanwhile: shop("removed"), want: verdict.Switched},
		{name: "accepted", flags: accept, want: verdict.Switched, namesIt: true},
		{name: "a rollback", flags: func(f *Fleet) { f.Rollback = &rollback.Request{} }, want: verdict.Switched, namesIt: true},
		{name: "another system", meanwhile: func(c *colleague) { c.node.Toplevel = storepath.MustParse(other) }, want: verdict.Switched, namesIt: true},
		{name: "only a boot entry", flags: goal(job.GoalBoot), want: verdict.Staged, namesIt: true, staysLost: true},
		{name: "a reboot into the old system", meanwhile: reboot, want: verdict.Degraded, namesIt: true, staysLost: true},
		{name: "a reboot into the new one", meanwhile: bootInto, want: verdict.Degraded, namesIt: true, staysLost: true},
		{name: "accepted after that", meanwhile: bootInto, flags: accept, want: verdict.Unchanged, namesIt: true},
		{name: "a reboot that starts it", want: verdict.Unchanged, meanwhile: func(c *colleague) {
			bootInto(c)
			c.m.Docker.Shop = "running"
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := dockerHost(t, toplevel)
				if first := c.deploy(nil); first.Verdict != verdict.Degraded || !strings.Contains(first.Reason.Whole(), "did not come back: shop") {
					t.Fatalf("the first deploy: %s", gist(&first))
				}
				c.expectLoss(true)
				if tt.meanwhile != nil {
					tt.meanwhile(&c)
				}
				r := c.deploy(tt.flags)
				mentions := strings.Count(fmt.Sprint(r.Reason.Whole(), r.Notes.Whole()), stillLost)
				if r.Verdict != tt.want || (mentions == 1) != tt.namesIt || mentions > 1 {
					t.Errorf("expected %s, naming the container: %t, got %s with %q", tt.want, tt.namesIt, gist(&r), r.Notes.Whole())
				}
				c.expectLoss(tt.staysLost)
			})
		})
	}
}

func TestContainersGetTimeToComeBack(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for after, want := range map[time.Duration]verdict.Verdict{25 * time.Second: verdict.Switched, 50 * time.Second: verdict.Degraded} {
		synctest.Test(t, func(t *testing.T) {
			c := dockerHost(t, toplevel)
			c.m.Docker.Restarted = func() { c.m.After(after, func() { c.m.Docker.Shop = "running" }) }
			if r := c.deploy(nil); r.Verdict != want {
				t.Errorf("back after %v: expected %s, got %s", after, want, gist(&r))
			}
			c.expectLoss(want == verdict.Degraded)
		})
	}
}

func TestARestartedContainerMustStayUp(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		name string
		// The container starts after a time, and then crashes at intervals until it recovers.
		starts, crashes, recovers time.Duration
		interrupts                bool
		want                      verdict.Verdict
	}{
		{name: "at once", want: verdict.Switched},
		{name: "at the last moment", starts: 29 * time.Second, want: verdict.Switched},
		{name: "in spite of an interrupt", starts: 20 * time.Second, interrupts: true, want: verdict.Switched},
		{name: "it crashes every two seconds", crashes: 2 * time.Second, want: verdict.Degraded},
		{name: "or outlives the settle time after a crash", starts: 8 * time.Second, crashes: 7 * time.Second, want: verdict.Degraded},
		{name: "until its database is up", crashes: time.Second, recovers: 27 * time.Second, want: verdict.Switched},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := dockerHost(t, toplevel)
				ctx, interrupt := context.WithCancel(t.Context())
				defer interrupt()
				docker := &c.m.Docker
				docker.Restarted = func() {
					docker.CrashesAfter = tt.crashes
					c.m.After(tt.starts, func() { docker.Shop = "running" })
					if tt.recovers > 0 {
						c.m.After(tt.recovers, func() { docker.CrashesAfter = 0 })
					}
				}
				if tt.interrupts {
					docker.Listed = interrupt
				}
				r := c.apply(ctx, c.fleet(), []nodemap.Node{c.node}, nil)[0]
				if tt.interrupts { // which ends the deploy before its boot entry
					if said := fmt.Sprint(r.Reason.Whole(), r.Notes.Whole()); ctx.Err() == nil || strings.Contains(said, "shop") {
						t.Errorf("got %s after %v", said, ctx.Err())
					}
					c.expectLoss(false)
					return
				}
				isLost := tt.want == verdict.Degraded
				if r.Verdict != tt.want || strings.Contains(r.Reason.Whole(), "but did not stay up: shop") != isLost {
					t.Fatalf("expected %s, got %s", tt.want, gist(&r))
				}
				c.expectLoss(isLost)
				if retry := c.deploy(nil); retry.Verdict.Good() == isLost {
					t.Errorf("a retry: %s", gist(&retry))
				}
				docker.CrashesAfter = 0
				if retry := c.deploy(nil); !retry.Verdict.Good() {
					t.Errorf("a retry after its repair: %s", gist(&retry))
				}
				c.expectLoss(false)
			})
		})
	}
}

func TestAContainerStaysLostAfterAnAutomaticRollback(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	auto := func(f *Fleet) {
		if err := f.Deploy.SetAutoRollback("true"); err != nil {
			t.Error(err)
		}
	}
	for name, repair := range map[string]func(colleague) report.Result{
		"it is started": func(c colleague) report.Result {
			c.m.Docker.Shop = "running"
			return c.deploy(auto)
		},
		"a rollback": func(c colleague) report.Result {
			return c.deploy(func(f *Fleet) { f.Rollback = &rollback.Request{} })
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := dockerHost(t, toplevel)
				for range 2 {
					r := c.deploy(auto)
					if r.Verdict != verdict.WentBack || !strings.Contains(fmt.Sprint(r.Notes.Whole()), "still down after the rollback: shop") {
						t.Fatalf("got %s with %q", gist(&r), r.Notes.Whole())
					}
					c.expectLoss(true)
				}
				if r := repair(c); !r.Verdict.Good() {
					t.Errorf("got %s", gist(&r))
				}
				c.expectLoss(false)
			})
		})
	}
}

func TestHealthyHostsAreNotAskedForContainers(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, shop := range []string{"", "stopped"} {
		synctest.Test(t, func(t *testing.T) {
			c := dockerHost(t, toplevel)
			c.m.Docker.Shop = shop
			r := c.deploy(nil)
			c.expectLoss(false)
			if r.Verdict != verdict.Switched || c.m.Docker.Listings > 0 {
				t.Errorf("%q: got %s after %d listings", shop, gist(&r), c.m.Docker.Listings)
			}
		})
	}
}

func TestContainersAfterAReboot(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	const lost, leftDown = "with a restart policy did not come back: shop", "have not started again: shop"
	for _, tt := range []struct {
		name   string
		docker hosttest.Docker
		accept bool
		want   verdict.Verdict
		says   string
	}{
		{name: "it comes back", docker: hosttest.Docker{Shop: "running", HasPolicy: true, StartsAfter: 20 * time.Second}, want: verdict.Switched},
		{name: "it fails to start", docker: hosttest.Docker{Shop: "running", HasPolicy: true}, want: verdict.Degraded, says: lost},
		{name: "which is accepted", docker: hosttest.Docker{Shop: "running", HasPolicy: true}, accept: true, want: verdict.Switched, says: lost},
		{name: "it has no policy", docker: hosttest.Docker{Shop: "running"}, want: verdict.Switched, says: leftDown},
		{name: "it was stopped before", docker: hosttest.Docker{Shop: "stopped", HasPolicy: true}, want: verdict.Switched},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := dockerHost(t, toplevel)
				c.m.Docker = tt.docker
				c.node.Deploy.Reboot = new(nodemap.RebootAlways)
				r := c.deploy(func(f *Fleet) { f.AcceptDegraded = tt.accept })
				said := fmt.Sprint(r.Reason.Whole(), r.Notes.Whole())
				if r.Verdict != tt.want || !strings.Contains(said, tt.says) || strings.Contains(said, "shop") != (tt.says != "") {
					t.Fatalf("expected %s with %q, got %s with %q", tt.want, tt.says, gist(&r), r.Notes.Whole())
				}
				c.expectLoss(tt.want == verdict.Degraded)
				if tt.want != verdict.Degraded {
					return
				}
				c.node.Deploy.Reboot = nil
				if retry := c.deploy(nil); retry.Verdict != verdict.Degraded {
					t.Errorf("a retry while it is down: %s", gist(&retry))
				}
				c.m.Docker.Shop = "running"
				if retry := c.deploy(nil); !retry.Verdict.Good() {
					t.Errorf("a retry after it is back: %s", gist(&retry))
				}
				c.expectLoss(false)
			})
		})
	}
}

func TestAnInterruptAfterARebootLosesNoContainer(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		c := dockerHost(t, toplevel)
		ctx, interrupt := context.WithCancel(t.Context())
		defer interrupt()
		c.m.Docker = hosttest.Docker{Shop: "running", HasPolicy: true, StartsAfter: 20 * time.Second}
		c.m.Docker.Listed = func() {
			if c.m.Docker.Shop == "stopped" {
				interrupt()
			}
		}
		c.node.Deploy.Reboot = new(nodemap.RebootAlways)
		r := c.apply(ctx, c.fleet(), []nodemap.Node{c.node}, nil)[0]
		if ctx.Err() == nil || r.Verdict != verdict.Switched {
			t.Errorf("expected a good deploy in spite of an interrupt, got %s after %v", gist(&r), ctx.Err())
		}
		c.expectLoss(false)
	})
}
