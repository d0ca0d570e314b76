package fleet

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// runningBuild has a system in the folder output, until finish moves it to the node's toplevel.
type runningBuild struct{ output, toplevel string }

func (b runningBuild) finish(t *testing.T) {
	if err := os.Rename(b.output, b.toplevel); err != nil {
		t.Error(err)
	}
}

// siteDuringABuild has the node a, whose system isn't built yet. prepare, if not nil, changes its host.
func siteDuringABuild(t *testing.T, prepare func(*hosttest.Node)) (*site, *Fleet, []nodemap.Node, runningBuild) {
	toplevel := hosttest.WriteSystem(t, "new")
	s, f, nodes := siteOf(t, toplevel, "a")
	build := runningBuild{toplevel + ".tmp", toplevel}
	if err := os.Rename(toplevel, build.output); err != nil {
		t.Fatal(err)
	}
	if prepare != nil {
		prepare(s.Nodes["a"])
	}
	return s, f, nodes, build
}

// A host is probed while its system builds, and is judged by the built system and by what it is when the build ends.
func TestProbeDuringTheBuild(t *testing.T) {
	for _, tt := range []struct {
		name     string
		build    time.Duration
		before   func(*hosttest.Node)
		during   func(m *hosttest.Node, built string) error
		unbuilt  error
		want     string
		probes   int
		wantFrom string
	}{
		{name: "a short build", build: 5 * time.Second, want: "a switched", probes: 1, wantFrom: "/old"},
		{name: "a colleague deploys during a long one", build: 30 * time.Second, want: "a switched", probes: 2, wantFrom: "/theirs",
			during: func(m *hosttest.Node, _ string) error { m.Update(func() { m.Running = "/theirs" }); return nil }},
		{name: "the host comes up during a long one", build: 30 * time.Second, want: "a switched", probes: 1, wantFrom: "/old",
			before: func(m *hosttest.Node) { m.Refuses = off },
			during: func(m *hosttest.Node, _ string) error { m.Update(func() { m.Refuses = nil }); return nil }},
		{name: "the system is for another processor", build: 5 * time.Second, want: "a refused", probes: 1,
			during: func(_ *hosttest.Node, built string) error {
				return os.WriteFile(filepath.Join(built, "system"), []byte("aarch64-linux"), 0o644)
			}},
		{name: "it is no system", build: 5 * time.Second, want: "a refused", probes: 1,
			during: func(_ *hosttest.Node, built string) error { return os.Remove(filepath.Join(built, "nixos-version")) }},
		{name: "it doesn't build", build: 5 * time.Second, unbuilt: errUnbuilt, want: "a build-failed", probes: 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, f, nodes, build := siteDuringABuild(t, tt.before)
				m := s.Nodes["a"]
				var got fleetRun
				records := s.watch(f, nodes, func() {
					run := f.Start(t.Context(), nodes)
					run.Approach()
					time.Sleep(tt.build)
					if synctest.Wait(); !s.HasCall("a connect") || s.HasCall("a copy") {
						t.Errorf("during the build: %q", s.Calls)
					}
					if tt.during != nil {
						if err := tt.during(m, build.output); err != nil {
							t.Error(err)
						}
					}
					build.finish(t)
					got.results = run.Deploy(t.Context(), map[string]error{"a": tt.unbuilt})
				})
				if probes := strings.Count(strings.Join(s.Calls, ","), "a probe"); got.verdicts() != tt.want || probes != tt.probes {
					t.Fatalf("%s after %d probes, want %s after %d; calls %q", got.verdicts(), probes, tt.want, tt.probes, s.Calls)
				}
				if tt.wantFrom == "" && s.HasCall("a copy") || tt.wantFrom != "" && got.results[0].From.Running != tt.wantFrom {
					t.Errorf("from %+v, want %q; calls %q", got.results[0].From, tt.wantFrom, s.Calls)
				}
				for _, r := range records {
					if p := r.Phase; p != nil && p.Name == report.Connect && !p.OK && tt.wantFrom != "" {
						t.Errorf("a good deploy reports a failed connection: %+v", p)
					}
				}
			})
		})
	}
}

// A node whose system doesn't build keeps no other from its machine, whether its host has answered by then or not.
func TestAFailedBuildClaimsNoMachine(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, connects := range []time.Duration{time.Second, 8 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			s, f, nodes := siteOf(t, toplevel, "a b")
			s.Nodes["a"].ID, s.Nodes["a"].ConnectTime, s.Nodes["b"].ID = "same", connects, "same"
			var got fleetRun
			s.watch(f, nodes, func() {
				run := f.Start(t.Context(), nodes)
				run.Approach()
				time.Sleep(5 * time.Second)
				got.results = run.Deploy(t.Context(), map[string]error{"a": errUnbuilt})
			})
			if want := "a build-failed, b switched"; got.verdicts() != want {
				t.Errorf("after a login of %v: %s, want %s", connects, got.verdicts(), want)
			}
		})
	}
}

// A plan logs in during the build too, and still describes the built system and the host as it is afterwards.
func TestPlanProbesDuringTheBuild(t *testing.T) {
	for _, tt := range []struct {
		name           string
		build          time.Duration
		before, during func(*hosttest.Node)
		platform       string
		unbuilt        error
		want           verdict.Verdict
		probes         int
		running        string
	}{
		{name: "a short build", build: 5 * time.Second, probes: 1, running: "/old"},
		{name: "a colleague deploys during a long one", build: 30 * time.Second, probes: 2, running: "/theirs",
			during: func(m *hosttest.Node) { m.Running = "/theirs" }},
		{name: "the host comes up during a long one", build: 30 * time.Second, probes: 1, running: "/old",
			before: func(m *hosttest.Node) { m.Refuses = off }, during: func(m *hosttest.Node) { m.Refuses = nil }},
		{name: "the host stays down", build: 5 * time.Second, want: verdict.Unreachable, before: func(m *hosttest.Node) { m.Refuses = off }},
		{name: "the system is for another processor", build: 5 * time.Second, platform: "aarch64-linux", want: verdict.Refused, probes: 1, running: "/old"},
		{name: "it doesn't build", build: 5 * time.Second, unbuilt: errUnbuilt, want: verdict.BuildFailed, probes: 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, f, nodes, build := siteDuringABuild(t, tt.before)
				m := s.Nodes["a"]
				if tt.platform != "" {
					if err := os.WriteFile(filepath.Join(build.output, "system"), []byte(tt.platform), 0o644); err != nil {
						t.Fatal(err)
					}
				}
				f.Copier.Runner = hosttest.EmptyStore{}
				var got report.Planned
				s.watch(f, nodes, func() {
					planning := f.StartPlan(t.Context(), nodes, deploy.PlanOptions{})
					planning.Approach()
					time.Sleep(tt.build)
					if synctest.Wait(); !s.HasCall("a connect") {
						t.Errorf("during the build: %q", s.Calls)
					}
					if tt.during != nil {
						m.Update(func() { tt.during(m) })
					}
					build.finish(t)
					got = planning.Finish(t.Context(), map[string]error{"a": tt.unbuilt})[0]
				})
				running := ""
				if got.Now != nil {
					running = got.Now.Running
				}
				probes := strings.Count(strings.Join(s.Calls, ","), "a probe")
				if got.Verdict != tt.want || probes != tt.probes || running != tt.running || got.Built != (tt.unbuilt == nil) {
					t.Errorf("%q from %q after %d probes, built: %t; want %q from %q after %d", got.Verdict, running, probes, got.Built, tt.want, tt.running, tt.probes)
				}
			})
		})
	}
}
