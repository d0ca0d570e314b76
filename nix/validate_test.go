package nix_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// The check of a flake refuses what the program refuses, and nothing else: each
// document is judged by the schema in Nix and by a validator in Go.
func TestValidateIsTheSchema(t *testing.T) {
	store := nixtest.New(t)
	maps := map[string]bool{ // by whether they are admitted
		`{ web = { toplevel = 1; }; }`: true,
		`{ nodes.web = { toplevel = 1; host = null; tags = [ ]; ssh = { key = ""; options = null; }; }; defaults = null; }`: true,
		`{ nodes = [ { name = "web"; toplevel = 1; ssh.options = [ "Port=22" ]; } ]; }`:                                     true,
		`{ nodes.web = { toplevel = 1; elevate = "doas"; ignoreUnits = [ "a-*" ]; expect.hostName = "web"; }; }`:            true,
		`{ nodes.web.toplevel = 1; order = [ "web" ]; defaults = { elevate = "sudo"; ssh.user = "u"; }; }`:                  true,
		`{ nodes.web = { toplevel = 1; hots = "x"; }; }`:                                                                    false,
		`{ nodes.web = { toplevel = 1; ssh.optoins = [ ]; }; }`:                                                             false,
		`{ nodes.web = { toplevel = 1; ssh = "x"; }; }`:                                                                     false,
		`{ nodes.web = { toplevel = 1; ssh.options = [ "-p 22" ]; }; }`:                                                     false,
		`{ nodes.web = { toplevel = 1; ssh.options = [ "LogLevel=QUIET" ]; }; }`:                                            false,
		`{ nodes.web = { toplevel = 1; ssh.options = [ 1 ]; }; }`:                                                           false,
		`{ nodes.web = { toplevel = 1; ssh.options = "Port=22"; }; }`:                                                       false,
		`{ nodes.web = { toplevel = 1; ssh.hostKey = "web ssh-ed25519 AAAA"; }; }`:                                          false,
		`{ nodes.web = { toplevel = 1; ssh.key = ./key; }; }`:                                                               false,
		`{ nodes.web = { toplevel = 1; elevate = [ { program = "doas"; user = "ops"; } "su" ]; }; }`:                        true,
		`{ nodes.web = { toplevel = 1; elevate = { program = "su"; password.file = "pw"; }; }; }`:                           true,
		`{ nodes.web = { toplevel = 1; elevate = { program = "su"; password = "hunter2"; }; }; }`:                           false,
		`{ nodes.web = { toplevel = 1; elevate = "sux"; }; }`:                                                               false,
		`{ nodes.web = { toplevel = 1; expect.machineId = "1"; }; }`:                                                        false,
		`{ nodes.web = { toplevel = 1; expect.machine = "1"; }; }`:                                                          false,
		`{ nodes.web = { toplevel = 1; ignoreUnits = [ "nginx" ]; }; }`:                                                     false,
		`{ nodes.web = { toplevel = 1; tags = [ "a b" ]; }; }`:                                                              false,
		`{ nodes."web 1" = { toplevel = 1; }; }`:                                                                            false,
		`{ nodes.web.toplevel = 1; defaults.ssh.hostKey = "x"; }`:                                                           false,
		`{ nodes.web.toplevel = 1; defaults.user = "x"; }`:                                                                  false,
		`{ nodes.web.toplevel = 1; defalts = { }; }`:                                                                        false,
		`{ web.toplevel = 1; defaults.ssh.port = 2222; rollout.ask = true; }`:                                               true,
		`{ web.toplevel = 1; defaults.ssh.port = 0; }`:                                                                      false,
		`{ web = { toplevel = 1; deploy = { goBack = true; }; }; }`:                                                         false,
		`[ { name = "a"; toplevel = 1; } { name = "a"; toplevel = 1; } ]`:                                                   false,
		`{ nodes = { }; }`: false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; run = "true"; } ]; }; }`:                                                                                                              true,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a b"; run = [ "x" "y" ]; undo = "z"; timeout = "1h30m"; always = true; when = { name = "w"; port = 80; }; } ]; }; }`:                      true,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; check = { fact = "user"; args.name = "x"; equals = { a = [ 1 [ 2.5 ] null true ]; }; }; programs = [ "/nix/store/x" ]; } ]; }; }`:     true,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; put = { path = "/etc/motd"; text = ""; mode = "0600"; owner = "root"; }; autoRollback = null; } ]; }; }`:                              true,
		`{ nodes.web = { toplevel = 1; before = [ { run = "true"; } ]; }; }`:                                                                                                                          false,
		`{ nodes.web = { toplevel = 1; before = [ { name = " a"; run = "true"; } ]; }; }`:                                                                                                             false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; run = 5; } ]; }; }`:                                                                                                                   false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; run = [ 5 ]; } ]; }; }`:                                                                                                               false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; run = { }; } ]; }; }`:                                                                                                                 false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; rnu = "true"; } ]; }; }`:                                                                                                              false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; timeout = "5 minutes"; } ]; }; }`:                                                                                                     false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; check.port = 70000; } ]; }; }`:                                                                                                        false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; check.port = "80"; } ]; }; }`:                                                                                                         false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; put = { text = ""; }; } ]; }; }`:                                                                                                      false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; put = { path = "etc"; mode = "9"; }; } ]; }; }`:                                                                                       false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; check.unit = "nginx"; } ]; }; }`:                                                                                                      false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; check = { fact = "x"; equals = x: x; }; } ]; }; }`:                                                                                    false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; on = "moon"; } ]; }; }`:                                                                                                               false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; run = ./x; } ]; }; }`:                                                                                                                 false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; check.url = "ftp://x"; } ]; }; }`:                                                                                                     false,
		`{ nodes.web.toplevel = 1; defaults.facts.pool = { run = "x"; args = [ "A" ]; schema.type = "string"; }; }`:                                                                                   true,
		`{ nodes.web.toplevel = 1; defaults.facts.pool = { args = [ "A" ]; }; }`:                                                                                                                      false,
		`{ nodes.web.toplevel = 1; defaults.facts."a b" = { run = "x"; }; }`:                                                                                                                          false,
		`{ nodes.web = { toplevel = 1; secrets = { a = { file = "/a"; owner = "x"; mode = "0440"; restartUnits = [ "a.service" ]; }; b.secret = "a"; c.command = [ "x" ]; d.age = ./lib.nix; }; }; }`: true,
		`{ nodes.web.toplevel = 1; defaults.secrets.a.file = "/a"; recipients = [ "age1qqqq" "ssh-ed25519 AAAAC3 ann@home\n" ]; }`:                                                                    true,
		`{ nodes.web.toplevel = 1; defaults.secrets = null; recipients = null; }`:                                                                                                                     true,
		`{ nodes.web.toplevel = 1; recipients = [ "AGE-SECRET-KEY-1" ]; }`:                                                                                                                            false,
		`{ nodes.web.toplevel = 1; rollout = { parallel = 4; maxFailures = "5%"; }; defaults.deploy.confirmTimeout = "0"; }`:                                                                          true,
		`{ nodes.web.toplevel = 1; rollout.maxFailures = 0; nodes.web.deploy.settleTime = "500ms"; }`:                                                                                                 true,
		`{ nodes.web.toplevel = 1; rollout.maxFailures = "101%"; }`:                                                                                                                                   false,
		`{ nodes.web.toplevel = 1; rollout.maxUnavailable = { db = 1; web = "25%"; }; }`:                                                                                                              true,
		`{ nodes.web.toplevel = 1; rollout.maxUnavailable.db = 0; }`:                                                                                                                                  false,
		`{ nodes.web.toplevel = 1; rollout.maxUnavailable.db = "0%"; }`:                                                                                                                               false,
		`{ nodes.web.toplevel = 1; rollout.maxUnavailable.db = "150%"; }`:                                                                                                                             false,
		`{ nodes.web.toplevel = 1; rollout.maxUnavailable = 1; }`:                                                                                                                                     false,
		`{ nodes.web.toplevel = 1; rollout.parallel = -1; }`:                                                                                                                                          false,
		`{ nodes.web.toplevel = 1; rollout = 4; }`:                                                                                                                                                    false,
		`{ nodes.web.toplevel = 1; nodes.web.deploy.confirmTimeout = "2"; }`:                                                                                                                          false,
		`{ nodes.web.toplevel = 1; recipients = "age1qqqq"; }`:                                                                                                                                        false,
		`{ nodes.web = { toplevel = 1; secrets.a = "hunter2"; }; }`:                                                                                                                                   false,
		`{ nodes.web = { toplevel = 1; secrets = { a = null; b = { file = "/a"; }; }; facts.x = null; }; }`:                                                                                           true,
		`{ nodes.web = { toplevel = 1; secrets.a = { }; }; }`:                                                                                                                                         false,
		`{ nodes.web = { toplevel = 1; secrets.a = { file = "/a"; age = "/b"; }; }; }`:                                                                                                                false,
		`{ nodes.web = { toplevel = 1; secrets.a = { file = "/a"; text = "x"; }; }; }`:                                                                                                                false,
		`{ nodes.web = { toplevel = 1; secrets.a.file = ./lib.nix; }; }`:                                                                                                                              false,
		`{ nodes.web = { toplevel = 1; secrets.a.file = "${./lib.nix}"; }; }`:                                                                                                                         false,
		`{ nodes.web = { toplevel = 1; secrets.a.age = ./new.age; }; }`:                                                                                                                               false,
		`{ nodes.web = { toplevel = 1; secrets.a = { file = "/a"; mode = 400; }; }; }`:                                                                                                                false,
		`{ nodes.web = { toplevel = 1; secrets.a = { file = "/a"; owner = 1000; }; }; }`:                                                                                                              false,
		`{ nodes.web = { toplevel = 1; secrets.a.command = "pass a"; }; }`:                                                                                                                            false,
		`{ nodes.web = { toplevel = 1; secrets."a/b".file = "/a"; }; }`:                                                                                                                               false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; run = "x"; stdin = [ "a" { secret = "b"; } ]; } { name = "b"; put = { path = "/b"; text.age = ./lib.nix; }; } ]; }; }`:                true,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; run = "x"; stdin = [ 5 ]; } ]; }; }`:                                                                                                  false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; run = "x"; stdin.secrt = "b"; } ]; }; }`:                                                                                              false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; run = [ "x" { secret = "b"; } ]; } ]; }; }`:                                                                                           false,
		`{ nodes.web = { toplevel = 1; before = [ { name = "a"; run.secret = "b"; } ]; }; }`:                                                                                                          false,
		`{ nodes.web = { toplevel = 1; modules = [ ]; }; }`:                                                                                                                                           true,
		`{ nodes.web = { toplevel = 1; modules = [ { name = "m"; } ]; }; }`:                                                                                                                           false,
		`{ nodes.web = { toplevel = 1; modules = [ ((lib.mkModule { name = "m"; config.a.type = "integer"; make = _: { }; }) { a = 5; }) ]; }; }`:                                                     true,
		`{ nodes.web = { toplevel = 1; modules = [ ((lib.mkModule { name = "m"; config.a.type = "integer"; make = _: { }; }) { a = "5"; }) ]; }; }`:                                                   false,
		`{ nodes.web = { toplevel = 1; modules = [ ((lib.mkModule { name = "m"; config = { }; make = _: { after = [ { run = "x"; } ]; }; }) { }) ]; }; }`:                                             false,
		`{ nodes.web = { toplevel = 1; needs = [ ]; }; }`:                                                                                                                                             false,
	}
	for _, row := range readOptions(t).Items {
		if strings.Contains(row.Item, "\x00") {
			continue
		}
		text, err := json.Marshal(row.Item)
		if err != nil {
			t.Fatal(err)
		}
		maps[fmt.Sprintf(`{ nodes.web = { toplevel = 1; ssh.options = [ (builtins.fromJSON %s) ]; }; }`, nixString(string(text)))] = row.Admitted
	}
	var expressions []string
	var all strings.Builder
	for expression := range maps {
		expressions = append(expressions, expression)
		fmt.Fprintf(&all, "(let made = (contract %s).map; in { contract = made; problems = validate.contract made; checked = (builtins.tryEval (lib.checks %[1]s)).success; })\n", expression)
	}
	file := filepath.Join(t.TempDir(), "maps.nix")
	text := fmt.Sprintf("{ lib, contract }: let validate = import %s/validate.nix; in [ %s ]", dirOf(t), strings.ReplaceAll(all.String(), "./lib.nix", dirOf(t)+"/lib.nix"))
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	out, err := eval(t, store, fmt.Sprintf("import %s { inherit lib contract; }", file))
	if err != nil {
		t.Fatal(err)
	}
	var judged []struct {
		Contract json.RawMessage
		Problems []struct{ Path, Text string }
		Checked  bool
	}
	if err := json.Unmarshal([]byte(out), &judged); err != nil {
		t.Fatal(err)
	}
	for i, expression := range expressions {
		var made struct{ Problems []any }
		if err := json.Unmarshal(judged[i].Contract, &made); err != nil {
			t.Fatal(err)
		}
		problems, err := schema.Check(schema.Contract, judged[i].Contract)
		if err != nil {
			t.Fatal(err)
		}
		inGo := len(problems)+len(made.Problems) == 0
		inNix := len(judged[i].Problems) == 0
		if inGo != maps[expression] || inNix != inGo || judged[i].Checked != inGo {
			t.Errorf("%.200s: admitted by Go: %v (%v), by Nix: %v (%v), by lib.checks: %v; want %v",
				expression, inGo, problems, inNix, judged[i].Problems, judged[i].Checked, maps[expression])
		}
	}
}

// Configurations of modules, too: Nix and Go judge these values alike under these schemas.
func TestKeywordsAreJSONSchema(t *testing.T) {
	values := []string{`null`, `true`, `0`, `5`, `5.0`, `5.5`, `-3`, `""`, `"a"`, `"abc"`, `"a.b"`, `"4"`, `[]`, `[5]`, `[5,5]`, `["a","b","c"]`, `{}`, `{"a":5}`,
		`{"a":"x","b":1}`, `{"age":"/a"}`, `{"secret":"db"}`, `{"age":"/a","file":"/b"}`, `{"b":{"a":[5]}}`, `{"a":null}`}
	schemas := []string{
		`{}`, `{"type":"integer"}`, `{"type":"number"}`, `{"type":["string","null"]}`, `{"type":"boolean"}`, `{"type":"array"}`, `{"type":"object"}`,
		`{"const":5}`, `{"enum":[5,"a",null,[5]]}`, `{"minimum":5}`, `{"type":"integer","maximum":4}`, `{"minLength":2}`, `{"maxLength":1}`,
		`{"pattern":"b"}`, `{"pattern":"^b"}`, `{"pattern":"^a[.]"}`, `{"pattern":"^[0-9]+$|c$"}`, `{"minItems":2}`, `{"maxItems":1}`, `{"uniqueItems":true}`, `{"items":{"type":"integer"}}`,
		`{"minProperties":2}`, `{"maxProperties":1}`, `{"required":["a"]}`, `{"properties":{"a":{"type":"integer"}}}`, `{"properties":{"a":{}},"additionalProperties":false}`,
		`{"additionalProperties":{"type":"integer"}}`, `{"propertyNames":{"pattern":"^a$"},"additionalProperties":true}`,
		`{"anyOf":[{"type":"string"},{"$ref":"#/$defs/source"}]}`, `{"oneOf":[{"type":"integer"},{"minimum":1}]}`, `{"allOf":[{"type":"integer"},{"minimum":1}]}`,
		`{"$ref":"#/$defs/source"}`, `{"$ref":"#/$defs/content"}`, `{"$ref":"#/$defs/port"}`, `{"description":"x","$ref":"#/$defs/duration"}`,
	}
	text, err := eval(t, nixtest.New(t), fmt.Sprintf(`let validate = import %s/validate.nix; values = builtins.fromJSON %s; in
		builtins.map (schema: builtins.map (value: validate.schema schema value == [ ]) values) (builtins.fromJSON %s)`,
		dirOf(t), nixString("["+strings.Join(values, ",")+"]"), nixString("["+strings.Join(schemas, ",")+"]")))
	if err != nil {
		t.Fatal(err)
	}
	var inNix [][]bool
	if err := json.Unmarshal([]byte(text), &inNix); err != nil {
		t.Fatal(err)
	}
	for i, s := range schemas {
		wanted, err := schema.CompileConfiguration([]byte(`{"v":` + s + `}`))
		if err != nil {
			t.Fatal(err)
		}
		for j, value := range values {
			problems, err := wanted.Check([]byte(`{"v":` + value + `}`))
			if err != nil || (len(problems) == 0) != inNix[i][j] {
				t.Errorf("%s under %s: Go says %v %v, and Nix %v", value, s, problems, err, inNix[i][j])
			}
		}
	}
}

// nixString is a text as a string of Nix.
func nixString(text string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "${", `\${`, "\r", `\r`).Replace(text) + `"`
}

// What is wrong is said with its place and what is wanted, all at once.
func TestChecksSayWhatIsWrong(t *testing.T) {
	store := nixtest.New(t)
	_, err := eval(t, store, `lib.checks { nodes.web = { toplevel = abort "forced"; hots = abort "forced"; ssh.options = [ "-p 22" ]; }; }`)
	for _, want := range []string{
		"deploy-ssh.lib.checks: the node map is refused:",
		`nodes.web.hots: unknown field; did you mean "host"? (known: after, before, dependsOn, deploy, duringReboot, elevate, expect, facts, fallbackHosts, host, ignoreUnits, local, manual, modules, name, optional, profiles, profilesOrder, secrets, ssh, tags, toplevel)`,
		`nodes.web.ssh.options[0]: got "-p 22", but expected a bare Key=Value option`,
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v\nwant %s", err, want)
		}
	}
	// A good map is checked for each system, and its systems are not evaluated.
	out, err := eval(t, store, `builtins.mapAttrs (_: check: check.deploy-ssh-nodes.name) (lib.checks { nodes.web.toplevel = abort "forced"; })`)
	if want := `{"aarch64-darwin":"deploy-ssh-nodes","aarch64-linux":"deploy-ssh-nodes","x86_64-darwin":"deploy-ssh-nodes","x86_64-linux":"deploy-ssh-nodes"}`; err != nil || out != want {
		t.Errorf("got %s, %v", out, err)
	}
	// The check can be built, with nothing but a shell.
	built, err := store.Runner.Run(t.Context(), child.Command{Name: "nix-build", Args: []string{"--no-out-link", "--expr", fmt.Sprintf(
		`(import %s/lib.nix).checks { nodes.web.toplevel = 1; }`, dirOf(t)), "-A", nixtest.Platform() + ".deploy-ssh-nodes"}})
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(strings.TrimSpace(string(built.Stdout)))
	if err != nil || string(text) != "nodes: 1\n" {
		t.Errorf("built: %q, %v", text, err)
	}
}

// dirOf is this directory, as Nix wants it.
func dirOf(t *testing.T) string {
	t.Helper()
	dir, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
