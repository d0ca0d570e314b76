package flake

import (
	"context"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
)

// systemRuns runs the real Nix, and keeps track of the evaluations of systems.
type systemRuns struct {
	child.Runner
	mu             sync.Mutex
	started, ended int
	printed        strings.Builder
}

func (r *systemRuns) Run(ctx context.Context, c child.Command) (child.Result, error) {
	if slices.ContainsFunc(c.Args, func(arg string) bool { return strings.Contains(arg, `).announce "`) }) {
		r.count(&r.started)
		defer r.count(&r.ended)
	}
	return r.Runner.Run(ctx, c)
}

func (r *systemRuns) count(n *int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	*n++
}

func (r *systemRuns) Write(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.printed.Write(p)
}

// open reads the map for the node web.
func (r *systemRuns) open(k *keeping, ref string, change func(*Request)) *Session {
	k.t.Helper()
	r.Runner = k.store.Runner
	request := Request{Ref: ref, Include: []nodemap.Selector{nodemap.SelectorOf("web", "")}, Stderr: func() io.Writer { return r }}
	if change != nil {
		change(&request)
	}
	s, err := Evaluator{Runner: r, Cache: k.keep, Processes: 1}.Open(k.t.Context(), request)
	if err != nil {
		k.t.Fatal(err)
	}
	k.t.Cleanup(s.Close)
	return s
}

const (
	tracedWeb   = `builtins.trace "read ${builtins.readFile ./name}" (system (builtins.readFile ./name) {})`
	onlyConfigs = `{ nixosConfigurations.web.config.system.build.toplevel = ` + tracedWeb + `; nixosConfigurations.db.config.system.build.toplevel = system "db" {};`
)

func TestHeadStart(t *testing.T) {
	t.Parallel()
	const mapIfAsked = ` } // (if builtins.pathExists ./map then { nodes.web.toplevel = system "mapped" {}; } else {})`
	for _, tt := range []struct {
		name    string
		outputs string
		// first changes the first run, and second the one after the edit.
		first, second func(*Request)
		noEdit        bool
		addsMap       bool
		early         bool
		runs          int
		system        string
	}{
		{name: "configurations", outputs: onlyConfigs + ` }`, early: true, runs: 1, system: "two"},
		{name: "a map", outputs: `{ nodes.web.toplevel = ` + tracedWeb + `; }`, early: true, runs: 1, system: "two"},
		{name: "a node without a system", outputs: onlyConfigs + ` nodes.web = {}; }`, early: true, runs: 1, system: "two"},
		{name: "a map with only settings", outputs: onlyConfigs + ` nodes.rollout.ask = true; }`, early: true, runs: 1, system: "two"},
		{name: "the edit adds a map", outputs: onlyConfigs + mapIfAsked, addsMap: true, early: true, runs: 2, system: "mapped"},
		{name: "no edit", outputs: onlyConfigs + ` }`, noEdit: true, system: "one"},
		{name: "another selection", outputs: onlyConfigs + ` }`, first: func(r *Request) { r.Include = []nodemap.Selector{nodemap.SelectorOf("db", "")} }, runs: 1, system: "two"},
		{name: "several systems in one process", outputs: onlyConfigs + ` }`, first: selectAll, second: selectAll, runs: 1, system: "two"},
		{name: "an untrusted flake", outputs: onlyConfigs + ` }`, second: func(r *Request) { r.Untrusted = true }, runs: 1, system: "two"},
		{name: "--remote-eval", outputs: onlyConfigs + ` }`, second: func(r *Request) { r.RemoteEval = true }, runs: 1, system: "two"},
		{name: "only settings", outputs: onlyConfigs + ` }`, second: func(r *Request) { r.SettingsOnly = true }},
		{name: "no cache", outputs: onlyConfigs + ` }`, second: func(r *Request) { r.Impure = true }, runs: 1, system: "two"},
		{name: "other flags", outputs: onlyConfigs + ` }`, second: func(r *Request) { r.ShowTrace = true }, early: true, runs: 1, system: "two"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			k := newKeeping(t, tt.outputs)
			ref := strings.TrimSuffix(k.ref, "#nodes")
			k.write("name", "one")
			if err := new(systemRuns).open(k, ref, tt.first).Systems(t.Context(), nil); err != nil {
				t.Fatal(err)
			}
			if !tt.noEdit {
				k.write("name", "two")
			}
			if tt.addsMap {
				k.write("map", "")
			}

			runs := new(systemRuns)
			s := runs.open(k, ref, tt.second)
			if early := s.early != nil; early != tt.early {
				t.Fatalf("head start: %t, want %t", early, tt.early)
			} else if early {
				<-s.early.ended
			}
			if err := s.Systems(t.Context(), nil); err != nil {
				t.Fatal(err)
			}
			web := s.Map.Nodes[slices.IndexFunc(s.Map.Nodes, func(n nodemap.Node) bool { return n.Name == "web" })]
			if _, got, _ := strings.Cut(strings.TrimPrefix(web.Toplevel.String(), k.store.Dir), "-"); got != tt.system || runs.started != tt.runs {
				t.Errorf("the system %q after %d evaluations, want %q after %d", web.Toplevel, runs.started, tt.system, tt.runs)
			}
			if shown, want := strings.Count(runs.printed.String(), "trace: read two"), strings.Count(tt.system, "two"); shown != want {
				t.Errorf("the system's trace is shown %d times, want %d:\n%s", shown, want, &runs.printed)
			}
		})
	}
}

func selectAll(r *Request) { r.Include = nil }

// A head start that would never end is stopped with the run, whether or not that has taken it.
func TestHeadStartEnds(t *testing.T) {
	t.Parallel()
	const endless = `builtins.foldl' (n: _: builtins.foldl' builtins.add n (builtins.genList (i: i) 100000)) 0 (builtins.genList (i: i) 1000000)`
	k := newKeeping(t, `{ nodes.web.toplevel = if builtins.pathExists ./stuck then system (toString (`+endless+`)) {} else system "web" {}; }`)
	if err := new(systemRuns).open(k, k.ref, nil).Systems(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	k.write("stuck", "")
	for name, end := range map[string]func(*Session){
		"closed": (*Session).Close,
		"interrupted": func(s *Session) {
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			defer cancel()
			if err := s.Systems(ctx, nil); err == nil {
				t.Error("an interrupted evaluation has no error")
			}
		},
	} {
		runs := new(systemRuns)
		if end(runs.open(k, k.ref, nil)); runs.started != 1 || runs.ended != 1 {
			t.Errorf("%s: %d evaluations began and %d ended, want 1", name, runs.started, runs.ended)
		}
	}
}

// A guess that nobody has used, as when the map now has another machine evaluate the node, costs only one run.
func TestUnusedGuessIsForgotten(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, `{ nodes.web.toplevel = `+tracedWeb+`; }`)
	for i, want := range []bool{false, true, false} {
		k.write("name", strconv.Itoa(i))
		s := new(systemRuns).open(k, k.ref, nil)
		if early := s.early != nil; early != want {
			t.Errorf("run %d has a head start: %t, want %t", i, early, want)
		}
		s.Map.Nodes[0].Selected = i == 0
		if err := s.Systems(t.Context(), nil); err != nil {
			t.Fatal(err)
		}
	}
}

// What a head start has read before an edit must not be deployed with a map from after it.
func TestEditAfterAHeadStart(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, `{ nodes.web.toplevel = `+tracedWeb+`; }`)
	k.write("name", "one")
	if err := new(systemRuns).open(k, k.ref, nil).Systems(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	k.write("name", "two")
	s := new(systemRuns).open(k, k.ref, nil)
	<-s.early.ended
	k.write("name", "three")
	if err := s.Systems(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "the flake changed while it was evaluated") {
		t.Errorf("got %v", err)
	}
}
