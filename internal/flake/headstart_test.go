package flake

import (
	"cmp"
	"context"
	"io"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

var asksForSystems = regexp.MustCompile(`\)\.(announce|headStart) "`)

// systemRuns runs the real Nix, and keeps track of the evaluations of systems.
type systemRuns struct {
	child.Runner
	mu             sync.Mutex
	started, ended int
	printed        strings.Builder
}

func (r *systemRuns) Run(ctx context.Context, c child.Command) (child.Result, error) {
	if slices.ContainsFunc(c.Args, func(arg string) bool { return asksForSystems.MatchString(arg) }) {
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
				s.early.await(t.Context(), time.Minute)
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

// Nix evaluates a node of a hive once for its settings and its system, in a first run as in a later one.
func TestHeadStartOfAHive(t *testing.T) {
	t.Parallel()
	if machineLimits(freeMemory(t.Context(), child.Local{}, runtime.GOOS), 2).nodesPerProcess() < 3 {
		t.Skip("too little memory is free for several nodes in a process")
	}
	const hive = `{ nodes = { __schema = "v0.5"; nodes = builtins.mapAttrs (name: _: let
		edit = builtins.readFile ./edit; is = what: edit == what && name == "b";
	in builtins.trace "read ${name}" {
		options.passthru.definitions = if is "remote" then [ { deploy-ssh.deploy.remoteEval = true; } ] else [ ];
		config.system.build.toplevel = builtins.trace "evaluated ${name}" (if is "throws" then throw "a slip" else system "${name}-${edit}" { });
		config.deployment = { targetHost = if is "manual" then null else "${name}-${edit}"; tags = if is "leaves" || name == "d" then [ ] else [ "web" ]; };
	}) { a = 0; b = 0; c = 0; d = 0; }; }; }`
	for _, tt := range []struct {
		name, edit, on, exclude string
		change                  func(*Request)
		// isRepeated says that the same command has run before the edit.
		isRepeated bool
		// read has a node for each time that Nix reads it, and evaluated for each time that it is seen to evaluate its system.
		read, evaluated string
	}{
		{name: "all", read: "abcd", evaluated: "abcd"},
		{name: "all again", isRepeated: true, read: "abcd", evaluated: "abcd"},
		{name: "no cache", change: func(r *Request) { r.Impure = true }, read: "abcd", evaluated: "abcd"},
		{name: "one", on: "b", read: "b", evaluated: "b"},
		{name: "one again", on: "b", isRepeated: true, read: "b", evaluated: "b"},
		{name: "a tag", on: "@web", read: "abcd", evaluated: "abc"},
		{name: "a tag and a name", on: "@w*&a,d", read: "abcd", evaluated: "ad"},
		{name: "an excluded name", exclude: "c", read: "abcd", evaluated: "abd"},
		{name: "an excluded tag", exclude: "@web", read: "abcd", evaluated: "d"},
		{name: "a given system", change: func(r *Request) { r.Given = []string{"c"} }, read: "abcd", evaluated: "abd"},
		{name: "a manual node", edit: "manual", read: "abcd", evaluated: "acd"},
		{name: "a manual node by name", edit: "manual", on: "a,b", read: "ab", evaluated: "ab"},
		{name: "a guess that an edit deselects", edit: "leaves", on: "@web", exclude: "c", isRepeated: true, read: "abcd", evaluated: "a"},
		{name: "a system that throws", edit: "throws", read: "abbcd", evaluated: "abbcd"},
		{name: "a node for another machine", edit: "remote", read: "abbcd", evaluated: "abcd"},
		{name: "an untrusted flake", on: "a,b", change: func(r *Request) { r.Untrusted = true }, read: "aabb", evaluated: "ab"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			k := newKeeping(t, hive)
			evaluate := func(edit string) (nodemap.Map, string) {
				k.write("edit", edit)
				said := new(systemRuns)
				r := Request{Ref: k.ref, ForChange: true, Stderr: func() io.Writer { return said }}
				selecting(t, tt.on, tt.exclude)(&r)
				if tt.change != nil {
					tt.change(&r)
				}
				m, err := Evaluator{Runner: k.run, Cache: k.keep, Processes: 2}.Evaluate(t.Context(), r)
				if err != nil {
					t.Fatal(err)
				}
				return m, said.printed.String()
			}
			if tt.isRepeated {
				evaluate("before")
			}
			edit := cmp.Or(tt.edit, "after")
			m, said := evaluate(edit)
			var read, evaluated string
			for _, n := range m.Nodes {
				read += strings.Repeat(n.Name, strings.Count(said, "trace: read "+n.Name))
				evaluated += strings.Repeat(n.Name, strings.Count(said, "trace: evaluated "+n.Name))
				isRight := strings.HasSuffix(n.Toplevel.String(), n.Name+"-"+edit) || strings.Contains(n.EvalError, "a slip")
				if isRight != strings.Contains(tt.evaluated, n.Name) {
					t.Errorf("%s has the system %q and the error %q", n.Name, n.Toplevel, n.EvalError)
				}
			}
			if read != tt.read || evaluated != tt.evaluated {
				t.Errorf("Nix read %q and evaluated %q, want %q and %q", read, evaluated, tt.read, tt.evaluated)
			}
		})
	}
}

// The map needs only the settings, so a system that never ends delays no refusal.
func TestMapDoesNotWaitForSystems(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, `{ nodes = { __schema = "v0.5"; nodes = builtins.mapAttrs (name: _: {
		config = { system.build.toplevel = system (toString (`+endless+`)) { }; deployment.targetHost = name; };
	}) { web = 0; }; }; }`)
	runs := new(systemRuns)
	s := runs.open(k, k.ref, nil)
	if s.early.running() != 1 {
		t.Error("the map came after the end of the head start")
	}
	s.Close()
	if runs.started != 1 || runs.ended != 1 {
		t.Errorf("%d evaluations began and %d ended, want 1", runs.started, runs.ended)
	}
}

// What a head start's processes use is free again for those that follow them.
func TestLimitsOfAHeadStartStay(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, `{ nodes = builtins.mapAttrs (name: _: { toplevel = system name { }; }) { a = 0; b = 0; c = 0; }; }`)
	runs := new(systemRuns)
	s := runs.open(k, k.ref, selectAll) // with one process
	s.startEarly(t.Context(), s, []candidate{{Name: "a", IsGuess: true}}, limits{processes: 3, memory: 1 << 30})
	if err := s.Systems(t.Context(), nil); err != nil || runs.started != 3 {
		t.Errorf("%d processes, want 3: %v", runs.started, err)
	}
}

// A machine that leaves the evaluation to others may be too small for it.
func TestNoHeadStartIfNodesAsksForRemoteEval(t *testing.T) {
	t.Parallel()
	for nodes, want := range map[string]int{"web.optional = true;": 1, "web.deploy.remoteEval = true;": 0, "defaults.deploy.remoteEval = true;": 0} {
		k := newKeeping(t, `{ nodes = { `+nodes+` }; colmenaHive = { __schema = "v0.5"; nodes.web.config = {
			system.build.toplevel = system "web" { }; deployment.targetHost = "web";
		}; }; }`)
		runs := new(systemRuns)
		runs.open(k, k.ref, nil).Close()
		if runs.started != want {
			t.Errorf("%s: %d evaluations began, want %d", nodes, runs.started, want)
		}
	}
}

// Newer Nix copies the flake to the store only for settings that it prints as its result.
func TestSettingsWithFilesOfTheFlakeAreNotTraced(t *testing.T) {
	t.Parallel()
	k := newKeeping(t, "{ }")
	k.write("flake.nix", `{ outputs = { self }: { nodes = { __schema = "v0.5"; nodes.web = {
		options.passthru.definitions = [ { deploy-ssh.ssh.key = "${self}/flake.nix"; } ];
		config = { deployment.targetHost = "web"; system.build.toplevel = derivation { name = "web"; system = "none"; builder = "none"; }; };
	}; }; }; }`)
	s := new(systemRuns).open(k, k.ref, nil)
	if traced := s.early.runs[0].traces.preface.Settings; string(traced) != "null" || !strings.HasSuffix(s.Map.Nodes[0].SSH.Key, "-source/flake.nix") {
		t.Errorf("the key is %q, and Nix has traced %s", s.Map.Nodes[0].SSH.Key, traced)
	}
}

const endless = `builtins.foldl' (n: _: builtins.foldl' builtins.add n (builtins.genList (i: i) 100000)) 0 (builtins.genList (i: i) 1000000)`

// A head start that would never end is stopped with the run, whether or not that has taken it.
func TestHeadStartEnds(t *testing.T) {
	t.Parallel()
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
	s.early.await(t.Context(), time.Minute)
	k.write("name", "three")
	if err := s.Systems(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "the flake changed while it was evaluated") {
		t.Errorf("got %v", err)
	}
}
