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
	if slices.ContainsFunc(c.Args, func(arg string) bool { return strings.Contains(arg, `).announce`) }) {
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
				s.early.await(t.Context())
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

// After an edit, the process that evaluates a node of a hive also reads its settings.
func TestHeadStartOfAHive(t *testing.T) {
	t.Parallel()
	const hive = `{ nodes = { __schema = "v0.5"; nodes = builtins.mapAttrs (name: _: let
		edit = builtins.readFile ./edit; is = what: edit == what && name == "b";
	in builtins.trace "read ${name}" {
		config.system.build.toplevel = builtins.trace "evaluated ${name}" (if is "throws" then throw "a slip" else system "${name}-${edit}" { });
		config.deployment = { targetHost = "${name}-${edit}"; tags = if is "leaves" || name == "other" then [ ] else [ "web" ]; };
	}) { a = 0; b = 0; c = 0; other = 0; }; }; }`
	for _, tt := range []struct {
		edit      string
		processes int
		nodes     string
		// shares are the nodes for whose settings alone Nix runs, and shown those whose systems it is seen to evaluate.
		shares, shown string
	}{
		{"changes", 1, "a-changes b-changes c-changes", "other", "a b c"},
		{"throws", 1, "a-throws failed c-throws", "b c other", "a b c"},
		{"leaves", 1, "a-leaves c-leaves", "other", "a c"},
		{"throws", 4, "a-throws failed c-throws", "other b", "a b c"},
	} {
		t.Run(tt.edit+strconv.Itoa(tt.processes), func(t *testing.T) {
			t.Parallel()
			k := newKeeping(t, hive)
			var shares, nodes, shown []string
			k.run.before = func(args []string) {
				if _, names, found := strings.Cut(args[slices.Index(args, "--apply")+1], ").share ["); found {
					shares = append(shares, strings.Fields(strings.NewReplacer(`"`, "", "]", "").Replace(names))...)
				}
			}
			var said *systemRuns
			evaluate := func(edit string, processes int) nodemap.Map {
				k.write("edit", edit)
				shares, said = nil, new(systemRuns)
				r := Request{Ref: k.ref, Stderr: func() io.Writer { return said }}
				selecting(t, "@web", "")(&r)
				m, err := Evaluator{Runner: k.run, Cache: k.keep, Processes: processes}.Evaluate(t.Context(), r)
				if err != nil {
					t.Fatal(err)
				}
				return m
			}
			evaluate("first", 3) // each system gets a process, as a large one would
			evaluate("second", 1)
			for _, n := range evaluate(tt.edit, tt.processes).Nodes {
				if want := n.Name + "-" + tt.edit; n.Theirs.SSH.Host != want {
					t.Errorf("%s has the address %q, want %q", n.Name, n.Theirs.SSH.Host, want)
				}
				if _, name, _ := strings.Cut(strings.TrimPrefix(n.Toplevel.String(), k.store.Dir), "-"); name != "" {
					nodes = append(nodes, name)
				} else if strings.Contains(n.EvalError, "a slip") {
					nodes = append(nodes, "failed")
				}
				shown = append(shown, slices.Repeat([]string{n.Name}, strings.Count(said.printed.String(), "trace: evaluated "+n.Name))...)
			}
			got := [3]string{strings.Join(nodes, " "), strings.Join(shares, " "), strings.Join(shown, " ")}
			if want := [3]string{tt.nodes, tt.shares, tt.shown}; got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		})
	}
}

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
	s.early.await(t.Context())
	k.write("name", "three")
	if err := s.Systems(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "the flake changed while it was evaluated") {
		t.Errorf("got %v", err)
	}
}
