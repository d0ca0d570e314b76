package flake

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// Secrets arrive as sources, in files, in texts and in standard inputs. Encrypted files come into the store for the
// deployer, and no host needs them.
func TestSecrets(t *testing.T) {
	const outputs = `{ nodes = {
	  recipients = [ "age1qqq" "ssh-ed25519 AAAAC3Nz alice" ];
	  defaults.secrets = { db = { command = [ "pass" "db" ]; owner = "postgres"; }; all.file = "/home/me/all"; };
	  nodes.web = {
	    toplevel = abort "no system";
	    secrets = { db = { age = ./flake.nix; mode = "0440"; restartUnits = [ "db.service" ]; command = null; }; copy.secret = "db"; };
	    before = [
	      { name = "password"; run = "cat"; stdin = [ "a=" { secret = "copy"; } "\n" ]; }
	      { name = "file"; put = { path = "/etc/x"; text = { file = "/home/me/x"; }; }; }
	    ];
	  };
	}; }`
	m, err := evaluate(t, nixtest.New(t), outputs, "nodes", func(r *Request) { r.SettingsOnly = true })
	if err != nil {
		t.Fatal(err)
	}
	if m, err = settings.Complete(m, settings.Environment{}); err != nil {
		t.Fatal(err)
	}
	web := m.Nodes[0]
	file := pathOf(t, web, "flake.nix")
	if _, err := os.Stat(file); err != nil {
		t.Errorf("the encrypted file is not in the store: %v", err)
	}
	if needs := web.HostNeeds(); len(needs) > 0 || len(web.DeployerNeeds()) != 1 {
		t.Errorf("the host needs %v, the deployer %v", needs, web.DeployerNeeds())
	}
	db := nodemap.Source{Age: file}
	copied := nodemap.Source{Age: file, Secret: "db"}
	want := map[string]nodemap.Secret{
		"db": {Source: db, Mode: "0440", Restart: []string{"db.service"}}, "copy": {Source: copied}, "all": {Source: nodemap.Source{File: "/home/me/all"}},
	}
	if diff := cmp.Diff(want, web.Secrets); diff != "" {
		t.Errorf("secrets (-want +got):\n%s", diff)
	}
	password := nodemap.Text{{Text: "a="}, {Secret: &nodemap.Source{Age: file, Secret: "copy"}}, {Text: "\n"}}
	if diff := cmp.Diff([]nodemap.Text{password, {{Secret: &nodemap.Source{File: "/home/me/x"}}}}, []nodemap.Text{web.Before[0].Stdin, web.Before[1].Put.Text}); diff != "" {
		t.Errorf("texts (-want +got):\n%s", diff)
	}
	if got := strings.Join(m.Recipients, ", "); got != "age1qqq, ssh-ed25519 AAAAC3Nz alice" {
		t.Errorf("recipients: %s", got)
	}
	if sources := web.Sources(); len(sources) != 3 {
		t.Errorf("sources: %v", sources)
	}
}

// A module's parts come with the map, and what its steps refer to.
func TestModules(t *testing.T) {
	lib, err := filepath.Abs("../../nix/lib.nix")
	if err != nil {
		t.Fatal(err)
	}
	outputs := fmt.Sprintf(`let
	  lib = import %s;
	  postgres = lib.mkModule {
	    name = "postgres";
	    config = { tool = lib.package; password = lib.secret; major = { type = "integer"; default = 17; }; };
	    make = { config, node }: {
	      secrets.db = config.password // { owner = "postgres"; };
	      before = [ { name = "dump"; run = "${config.tool}/bin/dump ${toString config.major} ${node.name}"; stdin = config.password; } ];
	    };
	  };
	in { nodes = {
	  defaults.modules = [ (postgres { tool = system "unused" { }; password.file = "/a"; }) ];
	  nodes.db = { toplevel = abort "no system"; modules = [ (postgres { tool = system "pg" { }; password.age = ./flake.nix; %%s }) ]; };
	}; }`, lib)
	evaluate := func(more string) (nodemap.Map, error) {
		return evaluate(t, nixtest.New(t), strings.Replace(outputs, "%s", more, 1), "nodes", func(r *Request) { r.SettingsOnly, r.Impure = true, true })
	}
	m, err := evaluate("")
	if err == nil {
		m, err = settings.Complete(m, settings.Environment{})
	}
	if err != nil {
		t.Fatal(err)
	}
	db := m.Nodes[0]
	pg, file := pathOf(t, db, "pg"), pathOf(t, db, "flake.nix")
	password := nodemap.Source{Age: file}
	want := nodemap.Node{
		Before:  []nodemap.Step{{Name: "postgres: dump", Module: "postgres", Run: script(pg + "/bin/dump 17 db"), Stdin: nodemap.Text{{Secret: &password}}}},
		Secrets: map[string]nodemap.Secret{"db": {Source: password, Owner: "postgres", Module: "postgres"}},
		Modules: []nodemap.Module{{Name: "postgres", Config: json.RawMessage(`{"major":17,"password":{"age":"` + file + `"},"tool":"` + pg + `"}`)}},
	}
	if diff := cmp.Diff(want, nodemap.Node{Before: db.Before, Secrets: db.Secrets, Modules: db.Modules}); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	if host, deployer := db.HostNeeds(), db.DeployerNeeds(); len(host) != 1 || host[0].Path.String() != pg || len(deployer) != 1 || deployer[0].Path.String() != file {
		t.Errorf("the host needs %v, the deployer %v", host, deployer)
	}

	_, err = evaluate(`mjor = 16; major = "16";`)
	for _, want := range []string{
		`nodes.db.modules.postgres.major: got "16", but expected a whole number`, `nodes.db.modules.postgres.mjor: unknown field; did you mean "major"? (known: major, password, tool)`,
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got  %v\nwant %s", err, want)
		}
	}
}

// A wrong shape somewhere hides no other problem, and nothing from the selection.
func TestWrongShapeHidesNothing(t *testing.T) {
	_, err := evaluate(t, nixtest.New(t), `{ nodes = {
	  a = { toplevel = 1; before = [ { name = "a"; run = 5; } ]; }; b.tags = [ "t" ]; c.toplevel = 1;
	}; }`, "nodes", selecting(t, "@t,c", ""))
	for _, want := range []string{"nodes.a.before[0].run: got the number 5, but expected a script", "nodes.b: the node has no `toplevel`"} {
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "selects no") {
			t.Errorf("got  %v\nwant %s", err, want)
		}
	}
}
