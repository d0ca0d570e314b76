package nix_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// postgres is a module as people write them.
const postgres = `(lib.mkModule {
  name = "postgres";
  version = "1.0";
  config = {
    major = { type = "integer"; minimum = 14; default = 17; };
    password = lib.secret;
    tls = lib.secret // { default = null; };
    package = lib.package // { default = null; };
    env = { default = { }; type = "object"; additionalProperties.anyOf = [ lib.secret { type = "string"; } ]; };
    settings = { default = { }; type = "object"; };
    backup = { default = { }; type = "object"; additionalProperties = false; properties.keep = { type = "integer"; default = 3; }; };
  };
  make = { config, node }: {
    secrets.db = config.password // { owner = "postgres"; };
    before = [ { name = "dump"; run = "dump ${toString config.major} ${toString config.backup.keep} ${node.name} ${node.host} ${node.user} ${toString node.tags}"; } ];
    after = null;
  };
})`

// judged evaluates node maps in one go, and returns the problems of each.
func judged(t *testing.T, maps []string) [][]string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "maps.nix")
	if err := os.WriteFile(filepath.Join(filepath.Dir(file), "here.age"), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	err := os.WriteFile(file, []byte(`{ lib, system, judge }: let postgres = `+postgres+`; in builtins.map judge [
(`+strings.Join(maps, ")\n(")+`) ]`), 0o644)
	if err != nil {
		t.Fatal(err)
	}
	text, err := eval(t, nixtest.New(t), `import `+file+` { inherit lib system; judge = value:
		builtins.map (p: "${p.path}: ${p.text}") ((import `+dirOf(t)+`/validate.nix).contract (contract value).map); }`)
	text = strings.ReplaceAll(strings.ReplaceAll(text, file, "maps.nix"), filepath.Dir(file), "DIR")
	if err != nil {
		t.Fatal(err)
	}
	var all [][]string
	if err := json.Unmarshal([]byte(text), &all); err != nil {
		t.Fatal(err)
	}
	return all
}

func TestModules(t *testing.T) {
	const node = `nodes.db1 = { toplevel = abort "the system"; `
	module := func(parts string) string {
		return node + `modules = [ (lib.mkModule ({ name = "m"; config = { }; make = { config, node }: { }; } // { ` + parts + ` }) { }) ]; };`
	}
	for _, group := range []struct {
		name string
		rows [][2]string
	}{
		{"configurations", [][2]string{
			{node + `modules = [ (postgres { password.age = ./here.age; }) ]; };`, ""},
			{node + `modules = [ (postgres { password = { file = "/a"; command = null; }; env = { A = "b"; C.secret = "db"; }; settings.a.b = [ 1 null ]; major = 17.0; }) ]; };`, ""},
			{node + `modules = null; }; defaults.modules = [ (postgres { password.file = "/a"; tls = null; package = system "pg"; }) ];`, ""},
			{node + `modules = postgres; };`, "nodes.db1.modules: got an attribute set, but expected a list of modules with their configurations, as in [ (postgres { major = 17; }) ]"},
			{node + `modules = [ postgres ]; };`, "nodes.db1.modules[0]: the module postgres has no configuration; write (postgres { })"},
			{node + `modules = [ (x: x) ]; };`, "nodes.db1.modules[0]: got a function, but expected a module with its configuration"},
			{node + `modules = [ (postgres { password.file = "/a"; }) (postgres { password.file = "/b"; }) ]; };`, "nodes.db1.modules.postgres: the module is used twice; merge"},
			{node + `modules = [ (postgres { password.file = "/a"; }) (postgres { password.file = "/b"; } // { name = "other"; }) ]; };`, ""},
			{node + `modules = [ (lib.mkModule { name = "m"; config = { }; make = { name, ... }: { secrets.${if name == "n" then "a" else throw name} = 5; }; } { } // { name = "n"; }) ]; };`, "nodes.db1.modules.n.secrets.a: got 5, but expected a secret"},
			{node + `modules = [ (postgres 5) ]; };`, "nodes.db1.modules.postgres: got a number, but expected the module's configuration, an attribute set"},
			{node + `modules = [ (postgres { }) ]; };`, "nodes.db1.modules.postgres: the field `password` is missing"},
			{node + `modules = [ (postgres { major = "17"; pasword.age = ./x; password = "hunter2"; }) ]; };`,
				"nodes.db1.modules.postgres.major: got \"17\", but expected a whole number of at least 14\n" +
					"nodes.db1.modules.postgres.password: got a string, which anyone could read in the Nix store, but expected a secret: `{ age = ./db.age; }`\n" +
					"nodes.db1.modules.postgres.pasword: unknown field; did you mean \"password\"? (known: backup, env, major, package, password, settings, tls)"},
			{node + `modules = [ (postgres { password.age = ./new.age; }) ]; };`, "nodes.db1.modules.postgres.password.age: got the path DIR/new.age, where Nix finds no file (if it is new in a git repository, run `git add` first), but expected"},
			{node + `modules = [ (postgres { password.file = ./here.age; }) ]; };`, "nodes.db1.modules.postgres.password.file: got a Nix path, but expected a path on the deployer, outside the Nix store"},
			{node + `modules = [ (postgres { password.file = "${./here.age}"; }) ]; };`, "nodes.db1.modules.postgres.password.file: got a file in the Nix store, where all users can read it, but expected"},
			{node + `modules = [ (postgres { password.file = "/a"; env.A = 5; }) ]; };`, "nodes.db1.modules.postgres.env.A: got 5, but expected a secret: "},
			{node + `modules = [ (postgres { password.file = "/a"; env.A.ag = ./x; }) ]; };`, "nodes.db1.modules.postgres.env.A: got `ag`, but expected one of"},
			{node + `modules = [ (postgres { password.file = "/a"; backup.keep.secret = "db"; }) ]; };`, "nodes.db1.modules.postgres.backup.keep: got a secret, which others could see here"},
			{node + `modules = [ (postgres { password.file = "/a"; settings.password.age = ./here.age; }) ]; };`, "nodes.db1.modules.postgres.settings.password: got a secret, which others could see here"},
			{node + `}; defaults.modules = [ (postgres { }) ]; nodes.db2.toplevel = 1;`, "defaults.modules.postgres: the field `password` is missing"},
		}},
		{"modules", [][2]string{
			{module(``), ""},
			{module(`make = { config }: { };`), ""},
			{module(`make = config: { };`), ""},
			{module(`make = _: { befor = [ ]; before = { }; };`), "nodes.db1.modules.m: its `make` (FILE) returned an attribute set as `before`; expected { secrets = { }; facts = { }; before = [ ]; after = [ ]; }, of which it may leave out any\n" +
				"nodes.db1.modules.m: its `make` (FILE) returned `befor`; expected {"},
			{module(`make = _: _: { };`), "nodes.db1.modules.m: its `make` (FILE) returned a function; expected {"},
			{module(`make = _: { before = [ { name = "a"; rnu = "x"; } ]; };`), "nodes.db1.modules.m.before[0].rnu: unknown field; did you mean \"run\"?"},
			{`nodes = { a.toplevel = 1; b.toplevel = 1; }; defaults.modules = [ (lib.mkModule { name = "m"; config = { }; make = _: { after = [ { nme = "x"; } ]; befor = 1; }; } { }) ];`,
				"defaults.modules.m: its `make` (FILE) returned `befor`; expected { secrets = { }; facts = { }; before = [ ]; after = [ ]; }, of which it may leave out any; did you mean \"before\"?\ndefaults.modules.m.after[0]: the field `name` is missing\n" +
					"defaults.modules.m.after[0].nme: unknown field; did you mean \"name\"?"},
			{module(`make = { cfg, ... }: { };`), "module m (FILE): make: it takes cfg; expected a function { config, node }:"},
			{module(`make = { };`), "module m (FILE): make: got an attribute set, but expected a function"},
			{module(`versoin = "1";`), "module m (FILE): versoin: unknown; did you mean \"version\"? (known: config, make, name, version)"},
			{module(`version = 1;`), "module m (FILE): version: got a number, but expected a string such as \"1.0\""},
			{module(`config = { type = "object"; properties.a.type = "string"; };`), "module m (FILE): config: got a whole JSON Schema; write only the fields"},
			{module(`config.a = "string";`), "module m (FILE): config.a: got \"string\", but expected a JSON Schema, such as { type = \"string\"; }"},
			{module(`config.a = { _type = "option"; };`), "module m (FILE): config.a: got an option of the module system, but expected a JSON Schema"},
			{module(`config.a.type = "int";`), "module m (FILE): config.a.type: got \"int\", but expected one of array, boolean, integer,"},
			{module(`config.a = { type = "integer"; minimun = 1; };`), "module m (FILE): config.a.minimun: unknown keyword; did you mean \"minimum\"? (known:"},
			{module(`config.a = { type = "integer"; minimum = 5; default = 3; };`), "module m (FILE): config.a.default: the default is wrong: got 3, but expected a whole number of at least 5"},
			{module(`config.a = { type = "string"; pattern = "\\d"; default = ""; };`), "module m (FILE): config.a.pattern: got \"\\\\d\", but expected a regular expression without a backslash"},
			{node + `modules = [ (lib.mkModule { config = { }; } { }) ]; };`, "module without a name (FILE): make: it is missing; expected a function { config, node }"},
			{node + `modules = [ (lib.mkModule 5 { }) ]; };`, "module without a name: got a number, but expected { name, config, make }"},
		}},
	} {
		t.Run(group.name, func(t *testing.T) {
			var maps []string
			for _, row := range group.rows {
				maps = append(maps, "{ "+row[0]+" }")
			}
			first := strings.Count(postgres, "\n") + 2
			for i, problems := range judged(t, maps) {
				got := strings.Join(problems, "\n")
				for _, line := range strings.Split(group.rows[i][1], "\n") {
					line = strings.ReplaceAll(line, "(FILE)", fmt.Sprintf("(maps.nix:%d)", i+first))
					if line != "" && strings.Count(got, line) != 1 || group.rows[i][1] == "" && got != "" || strings.Contains(got, "hunter") {
						t.Errorf("%s\ngot  %s\nwant %s", group.rows[i][0], got, line)
					}
				}
			}
		})
	}
}

// A module knows its node, and looks at a system only if it asks for it.
func TestModuleContext(t *testing.T) {
	text, err := eval(t, nixtest.New(t), `let m = lib.mkModule { name = "m"; config = { }; make = { node, config }: { before = [ { name = "a"; run = ask node; } ]; }; };
		ask = node: if node.name == "far" then "${node.system} ${node.toplevel.config.system.nixos.release}" else "${node.name} ${node.host} ${node.user} ${toString node.tags}";
		in builtins.map (node: (builtins.head (builtins.head node.modules).before).run) (contract {
		  defaults = { ssh.user = "ann"; modules = [ (m { }) ]; };
		  nodes = {
		    a.toplevel = abort "a"; b = { toplevel = abort "b"; host = "h"; ssh.user = "bob"; tags = [ "eu" "db" ]; };
		    c = { options = { }; config = abort "c"; };
		    d = { toplevel = abort "d"; host = "a@corp@::1"; }; e = { toplevel = abort "e"; host = "ssh://a%40corp@h:22"; };
		    far.toplevel = { options = { }; config.system.nixos.release = "26.05"; pkgs.stdenv.hostPlatform.system = "riscv64-linux"; };
		  };
		}).map.nodes`)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(`["a a ann ","b h bob eu db","c c ann ","d ::1 a@corp ","e h a@corp ","riscv64-linux 26.05"]`, text); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}

// Whoever writes a secret into a text learns how to do it.
func TestSecretInText(t *testing.T) {
	for text, want := range map[string]string{
		`"password=${config.password}"`:                             `the secret config.password can't be interpolated into a string; write a list, as in text = [ "password=" config.password ]`,
		`builtins.toJSON config`:                                    "write a list",
		`[ "password=" config.password config.env.A config.env.B ]`: "",
	} {
		out, err := eval(t, nixtest.New(t), `let m = lib.mkModule {
			name = "m"; config = { password = lib.secret; env.additionalProperties.anyOf = [ { type = "string"; } lib.secret ]; };
			make = { config, ... }: { secrets = { a = config.password; b = null; }; before = [ { name = "a"; put = { path = "/a"; text = `+text+`; }; } ]; };
		}; in builtins.head (builtins.head (contract { nodes.a = { toplevel = 1; modules = [ (m { password.file = "/p"; env = { A = "x"; B.age = "/b"; }; }) ]; }; }).map.nodes).modules`)
		if want != "" {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %s, %v", text, out, err)
			}
			continue
		}
		var module struct {
			Before  []struct{ Put struct{ Text any } }
			Secrets map[string]any
		}
		if err == nil {
			err = json.Unmarshal([]byte(out), &module)
		}
		if err != nil {
			t.Fatal(err)
		}
		password := map[string]any{"file": "/p"}
		if diff := cmp.Diff([]any{"password=", password, "x", map[string]any{"age": "/b"}}, module.Before[0].Put.Text); diff != "" {
			t.Errorf("-want +got\n%s", diff)
		}
		if diff := cmp.Diff(map[string]any{"a": password}, module.Secrets); diff != "" {
			t.Errorf("-want +got\n%s", diff)
		}
	}
}
