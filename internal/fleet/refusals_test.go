package fleet

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

func refusing(kind remote.Kind) func() error {
	return func() error { return &remote.Error{Kind: kind, Words: "no"} }
}

func TestRefusalsDuringTheBuild(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	login, key := refusing(remote.LoginRefused), refusing(remote.HostKeyRefused)
	for _, tt := range []struct {
		name        string
		a, b        func() error
		slowB       bool
		canary      int
		build       time.Duration
		named, want string
		stops       bool
	}{
		{name: "both let us in", build: time.Hour, want: "a switched, b switched"},
		{name: "one refuses", a: login, build: time.Hour, named: "a", want: "a login-refused, b switched"},
		{name: "a slow host doesn't hold that up", a: login, slowB: true, build: 5 * time.Second, named: "a", want: "a login-refused, b switched"},
		{name: "both refuse", a: login, b: key, slowB: true, build: time.Hour, named: "a", stops: true, want: "a login-refused, b host-key-refused"},
		{name: "a short build", a: login, b: key, build: time.Second, want: "a login-refused, b host-key-refused"},
		{name: "the other may come up", a: login, b: off, slowB: true, build: time.Hour, named: "a b", want: "a login-refused, b unreachable"},
		{name: "a later wave isn't asked", a: login, b: login, canary: 1, build: time.Hour, named: "a", want: "a login-refused, b not-started"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, f, nodes := siteOf(t, toplevel, "a b")
				s.Nodes["a"].Refuses, s.Nodes["b"].Refuses = tt.a, tt.b
				if tt.slowB {
					s.Nodes["b"].ConnectTime = 8 * time.Second
				}
				f.Rollout.Canary = tt.canary
				var named []string
				f.Emit = func(r report.Record) {
					if r.Phase != nil && r.Phase.Node == "" && r.Phase.Name == report.Probe {
						name, _, _ := strings.Cut(r.Phase.Detail, ":")
						named = append(named, name)
					}
				}
				var got fleetRun
				s.watch(f, nodes, func() {
					run := f.Start(t.Context(), nodes)
					run.Approach()
					stopped := build(tt.build, run.WatchRefusals)
					if stopped != tt.stops || !slices.Equal(named, strings.Fields(tt.named)) {
						t.Errorf("stopped: %t after naming %q; want %t after %q", stopped, named, tt.stops, tt.named)
					}
					got.results = run.Deploy(t.Context(), nil)
				})
				if got.verdicts() != tt.want {
					t.Errorf("%s, want %s", got.verdicts(), tt.want)
				}
			})
		})
	}
}

// build takes so long, and reports whether the watch has stopped it.
func build(takes time.Duration, watch func(stopBuilds func()) (end func())) bool {
	stopped := newSignal()
	defer watch(stopped.set)()
	select {
	case <-stopped.done:
	case <-time.After(takes):
	}
	return stopped.isSet()
}

// A refusal that has stopped the build gets its usual verdict and advice, although the system doesn't exist.
func TestAStoppedBuildLeavesTheUsualAdvice(t *testing.T) {
	type advice struct {
		Verdict               verdict.Verdict
		Reason, Meaning, Next string
		Commands              []report.Command
	}
	var all []advice
	for _, takes := range []time.Duration{time.Second, time.Hour} {
		for _, isPlan := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				s, f, nodes, system := siteDuringABuild(t, func(m *hosttest.Node) { m.Refuses = refusing(remote.LoginRefused) })
				await := func(watch func(func()) func()) {
					if stopped := build(takes, watch); stopped != (takes == time.Hour) {
						t.Errorf("a build of %v was stopped: %t", takes, stopped)
					} else if !stopped {
						system.finish(t)
					}
				}
				s.watch(f, nodes, func() {
					if isPlan {
						planning := f.StartPlan(t.Context(), nodes, deploy.PlanOptions{})
						planning.Approach()
						await(planning.WatchRefusals)
						p := planning.Finish(t.Context(), nil)[0]
						all = append(all, advice{p.Verdict, p.Reason.Whole(), p.Meaning, p.Next, p.Commands})
						return
					}
					run := f.Start(t.Context(), nodes)
					run.Approach()
					await(run.WatchRefusals)
					r := run.Deploy(t.Context(), nil)[0]
					all = append(all, advice{r.Verdict, r.Reason.Whole(), r.Meaning, r.Next, r.Commands})
				})
			})
		}
	}
	if diff := cmp.Diff(all[:2], all[2:]); diff != "" || all[0].Verdict != verdict.LoginRefused {
		t.Errorf("%s after a short build, and after a stopped one:\n%s", all[0].Verdict, diff)
	}
}
