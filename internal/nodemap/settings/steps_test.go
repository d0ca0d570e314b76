package settings

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// stepsOf are a node's, or those of all nodes, as JSON.
func stepsOf(t *testing.T, text string) nodemap.Steps {
	t.Helper()
	var s nodemap.Steps
	if text != "" {
		if err := json.Unmarshal([]byte(text), &s); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// completeSteps combines the steps of all nodes with those of the node web.
func completeSteps(t *testing.T, defaults, own string) (nodemap.Node, error) {
	t.Helper()
	web := stepsOf(t, own)
	m, err := Complete(nodemap.Map{Ref: ".#nodes", Steps: stepsOf(t, defaults), Nodes: []nodemap.Node{
		{Name: "db"}, {Name: "web", Before: web.Before, After: web.After, Facts: web.Facts, Needs: web.Needs},
	}}, Environment{})
	return m.Nodes[1], err
}

func TestStepsOfAllNodes(t *testing.T) {
	// named are steps with names alone, which also say whose they are.
	named := func(names string) string {
		var all []string
		for name := range strings.FieldsSeq(names) {
			name, why, _ := strings.Cut(name, "/")
			all = append(all, `{"name":"`+name+`","why":"`+why+`","run":"true"}`)
		}
		return "[" + strings.Join(all, ",") + "]"
	}
	for _, tt := range []struct{ name, defaults, own, before, after string }{
		{"brackets", `{"before":` + named("drain lock") + `,"after":` + named("unlock enable") + `}`, `{"before":` + named("dump") + `,"after":` + named("healthy") + `}`,
			"drain@defaults.before[0] lock@defaults.before[1] dump@nodes.web.before[0]", "healthy@nodes.web.after[0] unlock@defaults.after[0] enable@defaults.after[1]"},
		{"one alone", ``, `{"before":` + named("dump") + `}`, "dump@nodes.web.before[0]", ""},
		{"defaults alone", `{"after":` + named("enable") + `}`, ``, "", "enable@defaults.after[0]"},
		{"replaced in its place", `{"before":` + named("drain lock") + `,"after":` + named("unlock enable") + `}`, `{"before":` + named("dump drain/own") + `,"after":` + named("unlock/own healthy") + `}`,
			"drain/own@nodes.web.before[1] lock@defaults.before[1] dump@nodes.web.before[0]", "healthy@nodes.web.after[1] unlock/own@nodes.web.after[0] enable@defaults.after[1]"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			n, err := completeSteps(t, tt.defaults, tt.own)
			if err != nil {
				t.Fatal(err)
			}
			shown := func(part string, steps []nodemap.Step) string {
				var all []string
				for i, s := range steps {
					text := s.Name
					if s.Why != "" {
						text += "/" + s.Why
					}
					all = append(all, text+"@"+strings.TrimPrefix(n.Origin(part+"["+string(rune('0'+i))+"]"), ".#nodes "))
				}
				return strings.Join(all, " ")
			}
			if diff := cmp.Diff([]string{tt.before, tt.after}, []string{shown("before", n.Before), shown("after", n.After)}); diff != "" {
				t.Errorf("-want +got\n%s", diff)
			}
		})
	}
}

// A node needs nothing for a default that it replaces, and everything else once.
func TestNeedsOfANode(t *testing.T) {
	path := func(name string) string { return "/nix/store/" + strings.Repeat(name[:1], 32) + "-" + name }
	const defaults = `{"before":[{"name":"a","run":"A/bin/a"},{"name":"b","run":["B"]}],"facts":{"f":{"run":"C"}},"needs":[{"path":"A"},{"path":"B"},{"path":"C"},{"path":"D"}]}`
	const own = `{"before":[{"name":"a","run":"true"}],"after":[{"name":"d","programs":["D"],"on":"deployer","run":"d"},{"name":"p","put":{"path":"/p","file":"F"}},{"name":"u","check":{"fact":"f","is":"x"},"undo":"B","run":"true"}],"needs":[{"path":"B"},{"path":"D"},{"path":"F"}]}`
	filled := strings.NewReplacer("A", path("a"), `"B"`, `"`+path("b")+`"`, `"C"`, `"`+path("c")+`"`, `"D"`, `"`+path("d")+`"`, `"F"`, `"`+path("f")+`"`)
	n, err := completeSteps(t, filled.Replace(defaults), filled.Replace(own))
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name  string
		needs []nodemap.Need
		want  string
	}{{"all", n.Needs, "b c d f"}, {"host", n.HostNeeds(), "b c"}, {"deployer", n.DeployerNeeds(), "d f"}} {
		var got []string
		for _, need := range tt.needs {
			got = append(got, need.Path.Name())
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s: got %q, want %s", tt.name, got, tt.want)
		}
	}
}

func TestWrongSteps(t *testing.T) {
	for _, tt := range []struct{ name, defaults, own, want string }{
		{"two actions", "", `{"before":[{"name":"a","run":"true","get":{"path":"/a","to":"b"}}]}`, `nodes.web.before[0]: it has run and get; a step can have only one action, so split it into two steps`},
		{"nothing", "", `{"before":[{"name":"a"}]}`, `nodes.web.before[0]: it does nothing; expected an action (run, put or get) or a check`},
		{"the same name twice", "", `{"before":[{"name":"a","run":"true"}],"after":[{"name":"a","run":"true"}]}`, `nodes.web.after[0].name: "a" is taken by nodes.web.before[0]; step names must be unique within a node`},
		{"a default's name in the other part", `{"before":[{"name":"a","run":"true"}]}`, `{"after":[{"name":"a","run":"true"}]}`, `nodes.web.after[0].name: "a" is taken by defaults.before[0]; step names must be unique within a node`},
		{"two gets with one target", `{"before":[{"name":"a","get":{"path":"/a/log","to":"./out/"}}]}`, `{"after":[{"name":"b","get":{"path":"/b/log","to":"out"}}]}`,
			"nodes.web.after[0].get: this would overwrite out/NODE/log, which defaults.before[0] gets; give one of them another `to`"},
		{"undo without an action", "", `{"before":[{"name":"a","check":{"port":80},"undo":"true"}]}`, `nodes.web.before[0].undo: there is no action to undo`},
		{"undo of put", "", `{"before":[{"name":"a","put":{"path":"/a","text":""},"undo":"true"}]}`, "nodes.web.before[0].undo: `put` restores the old file by itself; remove this"},
		{"goBack before", "", `{"before":[{"name":"a","run":"true","goBack":true}]}`, "nodes.web.before[0].autoRollback: there is nothing to roll back before the activation; this is only for steps in `after`"},
		{"as on the deployer", "", `{"before":[{"name":"a","run":"true","on":"deployer","as":"joe"}]}`, "nodes.web.before[0].user: on the deployer, commands run as the user who started deploy-ssh"},
		{"a check on the deployer", "", `{"before":[{"name":"a","check":{"run":"test -e b"},"on":"deployer"}]}`, "nodes.web.before[0].on: this applies only to `run` and `undo`; a check has its own `on`"},
		{"programs of a check", "", `{"before":[{"name":"a","check":{"run":"b"},"programs":["/nix/store/00000000000000000000000000000000-b"]}]}`, "nodes.web.before[0].programs: this applies only to `run` and `undo`; a check has its own `programs`"},
		{"put on the deployer", "", `{"before":[{"name":"a","put":{"path":"/a","absent":true},"on":"deployer"}]}`, "nodes.web.before[0].on: `put` is for files on the host"},
		{"two contents", "", `{"before":[{"name":"a","put":{"path":"/a","text":"","file":"b"}}]}`, "nodes.web.before[0].put: expected one of text, file and absent = true"},
		{"two questions", "", `{"before":[{"name":"a","check":{"port":80,"url":"http://a"}}]}`, "nodes.web.before[0].check: it has port and url; a check can test only one thing"},
		{"no question", "", `{"before":[{"name":"a","when":{"name":"x"},"run":"true"}]}`, "nodes.web.before[0].when: the check tests nothing; expected run, unit, port, url or fact"},
		{"once for all nodes", `{"before":[{"name":"a"}]}`, ``, `defaults.before[0]: it does nothing; expected an action (run, put or get) or a check`},

		{"a fact that nobody has", "", `{"after":[{"name":"a","check":{"fact":"usr","args":{"name":"x"},"is":1}}]}`, `nodes.web.after[0].check.fact: there is no fact "usr"; did you mean "user"? (known: disk,`},
		{"one of the map's own", "", `{"after":[{"name":"a","check":{"fact":"pol","is":1}}],"facts":{"pool":{"run":"true"}}}`, `nodes.web.after[0].check.fact: there is no fact "pol"; did you mean "pool"? (known: pool, disk,`},
		{"an argument is missing", "", `{"after":[{"name":"a","check":{"fact":"user","is":1}}]}`, `nodes.web.after[0].check.fact: the fact user needs the argument name: login name`},
		{"an unknown argument", "", `{"after":[{"name":"a","check":{"fact":"user","args":{"name":"a","nme":"b"},"is":1}}]}`, `nodes.web.after[0].check.fact: the fact user has no argument nme; did you mean "name"?`},
		{"arguments of an own fact", "", `{"after":[{"name":"a","check":{"fact":"pool","args":{"NAM":"x"},"is":1}}],"facts":{"pool":{"run":"true","args":["NAME"]}}}`, `nodes.web.after[0].check.fact: the fact pool has no argument NAM; did you mean "NAME"?`},
		{"a fact without a comparison", "", `{"after":[{"name":"a","check":{"fact":"os"}}]}`, "nodes.web.after[0].check: expected either `equals`, the value that the fact must have, or `matches`, a JSON Schema"},
		{"a comparison without a fact", "", `{"after":[{"name":"a","check":{"port":80,"is":true}}]}`, "nodes.web.after[0].check: `args`, `equals` and `matches` need a `fact`"},
		{"a wrong schema", "", `{"after":[{"name":"a","check":{"fact":"os","matches":{"propertys":{}}}}]}`, `nodes.web.after[0].check.matches: propertys is not a keyword of JSON Schema; did you mean "properties"?`},
		{"a field in the place of a keyword", "", `{"after":[{"name":"a","check":{"fact":"user","args":{"name":"x"},"matches":{"groups":{"contains":{"const":"wheel"}}}}}]}`, "nodes.web.after[0].check.matches: groups is not a keyword of JSON Schema; the fact's fields go under `properties`"},
		{"a wrong schema of a fact", "", `{"facts":{"a":{"run":"true","schema":{"type":5}}}}`, `nodes.web.facts.a.schema: not a JSON Schema`},
		{"the name of a built-in fact", "", `{"facts":{"user":{"run":"true"}}}`, `nodes.web.facts.user: there is a built-in fact with this name; choose another name`},

		{"a script", "", `{"before":[{"name":"a","run":"true\nif true; then\n  echo )\nfi"}]}`, "nodes.web.before[0].run: line 3, column 8: "},
		{"a script that ends early", "", `{"before":[{"name":"a","run":"echo 'x"}]}`, "nodes.web.before[0].run: line 1, column 6: reached EOF without closing quote `'`"},
		{"a script for bash", "", `{"before":[{"name":"a","run":"x=(1 2)"}]}`, "nodes.web.before[0].run: line 1, column 3: sh has no arrays; write it in plain sh, or call bash"},
		{"a script in undo", "", `{"before":[{"name":"a","run":"true","undo":"("}]}`, "nodes.web.before[0].undo: line 1, column 1: "},
		{"a script in a guard", "", `{"before":[{"name":"a","run":"true","when":{"run":"("}}]}`, "nodes.web.before[0].when.run: line 1, column 1: "},
		{"a script in a fact", `{"facts":{"a":{"run":"("}}}`, "", "defaults.facts.a.run: line 1, column 1: "},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, err := completeSteps(t, tt.defaults, tt.own)
			if err == nil || !strings.HasPrefix(err.Error(), ".#nodes "+tt.want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("got  %v\nwant %s", err, tt.want)
			}
		})
	}
}

func TestPrograms(t *testing.T) {
	for _, tt := range []struct{ script, want string }{
		{"pg_dumpall >/var/backup/all.sql", "pg_dumpall"},
		{"set -eu\n# all of it\nLC_ALL=C pg_dumpall | zstd -q >/all\nsync", "pg_dumpall zstd sync"},
		{"/opt/dump; ./dump; $dump; \"dump\"; \\dump; [ -e x ]", ""},
		{"if a; then b; fi; c && d; e || f; ! g; h & for i in 1; do j; done; k", "k"},
		{"[ -e /dev/zfs ] || exit 0\nzfs list", ""},
		{"a; command -v b || fetch b; b", "a"},
		{"a; nix-env -i b; b; c; c d", "a nix-env c"},
		{"a; die() { exit 1; }; b || die; c", "a"},
		{"a; PATH=/opt/bin:$PATH; b", "a"},
		{"a; export PATH=/opt/bin; b", "a"},
		{"PATH=/opt/bin a", ""},
		{"a; b() { c; }; b", "a"},
		{"a; . /etc/profile; b", "a"},
		{"cd /srv; curl -o b http://x/b; alias d=ls; b; d; é; f", "curl alias f"},
		{"a; set +e; b", "a"},
		{"a 'x", ""},
	} {
		if got := strings.Join(Programs(nodemap.Command{Script: tt.script}), " "); got != tt.want {
			t.Errorf("%q calls %s, want %s", tt.script, got, tt.want)
		}
	}
	for word, want := range map[string]string{"zfs": "zfs", "/bin/zfs": "", "./pool": "", "": ""} {
		if got := strings.Join(Programs(nodemap.Command{Words: []string{word, "list"}}), " "); got != want {
			t.Errorf("the list that begins with %q calls %q", word, got)
		}
	}
}

// Whatever the parser refuses has a place in the script.
func FuzzCheckScript(f *testing.F) {
	for _, text := range []string{"true", "echo 'x", "if true\nthen", "a=(1)", "cat <<E\nx", "$(", "\x00", "é )", "[[ a ]]", "a\r\n)"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		err := CheckScript(text)
		if err == nil {
			Programs(nodemap.Command{Script: text}) // doesn't panic
			return
		}
		var line, column int
		if n, _ := fmt.Sscanf(err.Error(), "line %d, column %d: ", &line, &column); n != 2 {
			t.Fatalf("%q: %v", text, err)
		}
		lines := strings.Split(text, "\n")
		if line < 1 || line > len(lines) || column < 1 || column > len(lines[line-1])+1 {
			t.Errorf("%q: there is no %v", text, err)
		}
	})
}

// The parts of modules lie around those of the node like brackets.
func TestModules(t *testing.T) {
	module := func(name, shared, rest string) string {
		place := map[string]string{"true": "defaults", "false": "nodes.web"}[shared]
		return fmt.Sprintf(`{"name":%q,"shared":%s,"place":"%s.modules.%s","config":{},"fields":{}%s}`, name, shared, place, name, rest)
	}
	around := func(first, last string) string {
		return fmt.Sprintf(`,"before":[{"name":%q,"run":"a"}],"after":[{"name":%q,"run":"b"}]`, first, last)
	}
	nodeOf := func(own string) nodemap.Node {
		var n nodemap.Node
		if err := json.Unmarshal([]byte(`{"name":"web",`+own+`}`), &n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	shared := stepsOf(t, `{"before":[{"name":"lock","run":"a"}],"after":[{"name":"unlock","run":"b"}],"facts":{"pool":{"run":"a"}},"secrets":{"tls":{"file":"/tls"}}}`)
	n := nodeOf(`"before":[{"name":"own","run":"a"}],"after":[{"name":"owned","run":"b"}],"modules":[` + strings.Join([]string{
		module("base", "true", around("first", "last")),
		module("cluster", "false", around("drain", "enable")),
		module("postgres", "false", around("dump", "analyze")+`,"facts":{"pg":{"run":"x"}},"secrets":{"db":{"secret":"tls","owner":"postgres"}}`),
	}, ",") + `]`)
	m, err := Complete(nodemap.Map{Ref: ".#nodes", Steps: shared, Nodes: []nodemap.Node{n}}, Environment{})
	if err != nil {
		t.Fatal(err)
	}
	web := m.Nodes[0]
	names := func(steps []nodemap.Step) string {
		var all []string
		for _, s := range steps {
			if s.Module != "" && !strings.HasPrefix(s.Name, s.Module+": ") {
				t.Errorf("%q is of the module %q", s.Name, s.Module)
			}
			all = append(all, s.Name)
		}
		return strings.Join(all, ", ")
	}
	want := []string{
		"base: first, lock, cluster: drain, postgres: dump, own", "owned, postgres: analyze, cluster: enable, unlock, base: last",
		".#nodes nodes.web.modules.postgres.before[0]", ".#nodes defaults.modules.base.after[0]",
	}
	got := []string{names(web.Before), names(web.After), web.Origin("before[3]"), web.Origin("after[4]")}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	db := nodemap.Secret{Source: nodemap.Source{File: "/tls", Secret: "tls"}, Owner: "postgres", Module: "postgres"}
	if diff := cmp.Diff(db, web.Secrets["db"]); diff != "" || len(web.Secrets) != 2 || len(web.Facts) != 2 {
		t.Errorf("-want +got\n%s%v", diff, web.Facts)
	}
	if diff := cmp.Diff(nodemap.Module{Name: "postgres", Config: json.RawMessage("{}")}, web.Modules[2]); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}

	for _, tt := range []struct{ name, own, want string }{
		{"a name of the node", `"secrets":{"db":{"file":"/a"}},"modules":[` + module("pg", "false", `,"secrets":{"db":{"file":"/b"}}`) + `]`,
			"nodes.web.modules.pg.secrets.db: the name is taken by nodes.web.secrets.db; rename one of them"},
		{"a name of all nodes", `"modules":[` + module("pg", "true", `,"secrets":{"tls":{"file":"/b"}}`) + `]`,
			"defaults.modules.pg.secrets.tls: the name is taken by defaults.secrets.tls; rename"},
		{"a name of another module", `"modules":[` + module("a", "false", `,"facts":{"x":{"run":"a"}}`) + "," + module("b", "false", `,"facts":{"x":{"run":"b"}}`) + `]`,
			"nodes.web.modules.b.facts.x: the name is taken by nodes.web.modules.a.facts.x; rename"},
		{"a step with its name", `"before":[{"name":"pg: dump","run":"a"}],"modules":[` + module("pg", "false", `,"before":[{"name":"dump","run":"a"}]`) + `]`,
			`nodes.web.before[0].name: "pg: dump" is taken by nodes.web.modules.pg.before[0]; step names`},
		{"a configuration that Nix let pass", `"modules":[{"name":"pg","place":"nodes.web.modules.pg","config":{"a":"äöü"},"fields":{"a":{"type":"string","maxLength":2}}}]`,
			`nodes.web.modules.pg.a: got the string "äöü", but expected another value: maxLength: got 3, want 2`},
	} {
		_, err := Complete(nodemap.Map{Ref: ".#nodes", Steps: shared, Nodes: []nodemap.Node{nodeOf(tt.own)}}, Environment{})
		if err == nil || !strings.HasPrefix(err.Error(), ".#nodes "+tt.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: got  %v\nwant %s", tt.name, err, tt.want)
		}
	}
}

func TestSecretsByName(t *testing.T) {
	for _, tt := range []struct{ name, own, want string }{
		{"no entry with this name", `{"secrets":{"db-password":{"file":"/a"}},"before":[{"name":"a","run":"x","stdin":["y",{"secret":"db-pasword"}]}]}`,
			"nodes.web.before[0].stdin[1].secret: `secrets` has no entry with this name; did you mean \"db-password\"? (known: db-password)"},
		{"the secret itself", `{"before":[{"name":"a","put":{"path":"/a","text":{"secret":"hunter2"}}}]}`,
			"nodes.web.before[0].put.text.secret: `secrets` has no entry with this name (known: none)"},
		{"a circle", `{"secrets":{"a":{"secret":"b"},"b":{"secret":"a"},"c":{"file":"/c"}}}`, `nodes.web.secrets.a.secret: the secret refers to itself: a → b → a`},
		{"a wrong name behind a name", `{"secrets":{"a":{"secret":"nowhere"},"b":{"secret":"a"}},"before":[{"name":"a","run":"x","stdin":{"secret":"b"}}]}`,
			"nodes.web.secrets.a.secret: `secrets` has no entry with this name (known: a, b)"},
		{"an empty source", `{"secrets":{"a":{"age":""}}}`, "nodes.web.secrets.a: the source is empty; expected one of `age`"},
		{"no unit", `{"secrets":{"a":{"file":"/a","restart":[""]}}}`, "nodes.web.secrets.a.restartUnits[0]: the unit has no name"},
	} {
		own := stepsOf(t, tt.own)
		_, err := Complete(nodemap.Map{Ref: ".#nodes", Nodes: []nodemap.Node{{Name: "web", Before: own.Before, Secrets: own.Secrets}}}, Environment{})
		if err == nil || !strings.HasPrefix(err.Error(), ".#nodes "+tt.want) || strings.Contains(err.Error(), "hunter2") || strings.Contains(err.Error(), "\n") && tt.name != "a circle" {
			t.Errorf("%s: got  %v\nwant %s", tt.name, err, tt.want)
		}
	}
}
