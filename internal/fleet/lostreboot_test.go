package fleet

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// The nodes a and b reboot, and c needs no reboot.
func TestALostHostStopsFurtherReboots(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	type change = func(*Fleet, *hosttest.Node)
	flawed := func(flaw hosttest.Flaw) change { return func(_ *Fleet, a *hosttest.Node) { a.Flaws[toplevel] = flaw } }
	lost := flawed(hosttest.FlawNoBoot)
	down := func(_ *Fleet, a *hosttest.Node) { a.Refuses = func() error { return hosttest.ErrRefused } }
	lostEarlier := func(system string) change {
		return func(f *Fleet, _ *hosttest.Node) {
			f.Lockout = func(string) report.Result { return report.Result{Verdict: verdict.Unknown, Toplevel: system} }
		}
	}
	newRunner := func(f *Fleet, _ *hosttest.Node) {
		f.Lockout, f.MayHaveForgotten = func(string) report.Result { return report.Result{} }, func(string) bool { return true }
	}
	const stopped, goesOn = ", b not-started, c switched", ", b switched, c switched"
	for name, tt := range map[string]struct {
		changes []change
		want    string
	}{
		"lost":                                     {[]change{lost}, "a unknown" + stopped},
		"lost in lockstep":                         {[]change{lost, func(f *Fleet, _ *hosttest.Node) { f.Rollout.Strategy = rollout.Lockstep }}, "a unknown, b not-rebooted, c switched"},
		"maxFailures decides":                      {[]change{lost, func(f *Fleet, _ *hosttest.Node) { f.Rollout.MaxFailures = limit("1") }}, "a unknown" + goesOn},
		"back with a failed unit":                  {[]change{flawed(hosttest.FlawUnit)}, "a degraded" + goesOn},
		"down before the run":                      {[]change{down}, "a unreachable" + goesOn},
		"down, on a new CI runner":                 {[]change{down, newRunner}, "a unreachable" + stopped},
		"up, on a new CI runner":                   {[]change{newRunner}, "a switched" + goesOn},
		"down, and the new runner has maxFailures": {[]change{down, newRunner, func(f *Fleet, _ *hosttest.Node) { f.Rollout.MaxFailures = limit("1") }}, "a unreachable" + goesOn},
		"still down in a retry":                    {[]change{down, lostEarlier(toplevel)}, "a unreachable" + stopped},
		"in its initrd in a retry": {[]change{lostEarlier(toplevel), func(_ *Fleet, a *hosttest.Node) {
			a.Refuses = func() error { return &remote.Error{Kind: remote.HostKeyRefused, Doing: "connecting"} }
		}}, "a host-key-refused" + stopped},
		"still down, and there is a fix": {[]change{down, lostEarlier("/another")}, "a unreachable" + goesOn},
		"back in a retry":                {[]change{lostEarlier(toplevel)}, "a switched" + goesOn},
		"lost in a rollback": {[]change{func(f *Fleet, a *hosttest.Node) {
			f.Rollback, a.Flaws[hosttest.EarlierSystem] = &rollback.Request{}, hosttest.FlawNoBoot
		}}, "a unknown" + goesOn},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				var nodes []nodemap.Node
				for _, name := range []string{"a", "b", "c"} {
					nodes = append(nodes, nodemap.Node{Name: name, Toplevel: storepath.MustParse(toplevel), Deploy: nodemap.Deploy{Reboot: when("always")}})
				}
				nodes[2].Deploy.Reboot = nil
				a, b := s.Add("a"), s.Add("b")
				s.Add("c")
				a.Flaws = map[string]hosttest.Flaw{}
				got := s.runNodes(t.Context(), nodes, func(f *Fleet) {
					for _, change := range tt.changes {
						change(f, a)
					}
				})
				if got.verdicts() != tt.want {
					t.Fatalf("got %s\nwant %s", got.verdicts(), tt.want)
				}
				if v := got.results[1].Verdict; !v.Good() && (b.Reboots > 0 || !strings.Contains(got.reason("b"), "reboots have stopped because a ")) {
					t.Errorf("b has rebooted %d times: %s", b.Reboots, got.reason("b"))
				}
				if got.results[1].Verdict == verdict.NotStarted && b.BootEntry == toplevel {
					t.Error("b would boot the system that has lost a")
				}
			})
		})
	}
}
