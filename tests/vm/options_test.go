package vm

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "rewrite docs/options.md")

// option is one option of the module system as options.nix lists it.
type option struct {
	Name, Type, Description string
	// Default is JSON; nil when there is none.
	Default  *string
	ReadOnly bool
}

const optionsHead = `# The flake's library and modules

<!-- Made from nix/target.nix, nix/secrets.nix, nix/flake-module.nix and nix/deploytest/options.nix by
     go test ./tests/vm -run TestOptionsReference -update -->

A node map is plain data, and needs none of this. With deploy-ssh [as an input](install.md#pin-deploy-ssh-in-your-flake), you also get:

` + "| output | |\n|---|---|\n" +
	"| `packages`, `apps`, `overlays.default` | the program |\n" +
	"| `lib.mkNodes { inherit (self) nixosConfigurations; }` | a node map of all configurations; it also takes `nodes`, `defaults`, `rollout`, `order`, `combined` and `recipients` |\n" +
	"| `checks = deploy-ssh.lib.checks self.nodes;` | makes `nix flake check` refuse a map that the program would refuse |\n" +
	"| `lib.mkModule` | makes a [module](steps.md#modules) of steps, facts and secrets |\n" +
	"| `lib.moveData`, `lib.postgresUpgrade` | modules that [move or upgrade the data](data.md) of a service |\n" +
	"| `lib.runDeployTest` | a [NixOS test](testing.md) that deploys one of your nodes |\n" +
	"| `lib.types { inherit lib; }` | option types for the [node map](reference/node-map.md): `nodeMap`, and for its parts `node`, `listedNode` (with `name`), `nodeWith` (with a module of yours), `mapDefaults`, `entry`, `shared`, `expect` and `environmentMap` |\n" +
	"| `templates.default`, `templates.flake-parts` | flakes to [start from](first-deploy.md) |\n"

// sections are the parts of the reference, in order.
var sections = []struct{ key, text string }{
	{"target", "\n## Hosts: `nixosModules.target`\n\nMakes [a user for deploys](becoming-root.md#a-user-for-deploys).\n"},
	{"secrets", "\n## Hosts: `nixosModules.secrets`\n\nLets services [wait for their secrets](secrets.md#after-a-reboot).\n"},
	{"parts", "\n## flake-parts: `flakeModules.default`\n\nBelow `deploy-ssh`, write the fields of the [node map](reference/node-map.md#the-map): `deploy-ssh.nodes.web.host = \"…\";`. Beside them:\n"},
	{"test", "\n## Tests: `lib.runDeployTest`\n\nThe arguments of [a test that rehearses a deploy](testing.md).\n"},
}

// ofTheMap finds the options that are fields of the node map, which has a reference of its own.
var ofTheMap = regexp.MustCompile(`^deploy-ssh[.](target[.]node[.]|(defaults|nodes|rollout|order|combined|recipients)\b)`)

// The reference is what the modules say, read by Nix.
func TestOptionsReference(t *testing.T) {
	dir, err := filepath.Abs(".")
	if err != nil {
		t.Fatal(err)
	}
	standIn := filepath.Join(dir, "stand-in/lib.nix")
	out, err := machineNix(t).run("nix-instantiate", "--eval", "--strict", "--json", "--expr",
		fmt.Sprintf("import %s/options.nix { lib = import %s; }", dir, standIn))
	if err != nil {
		t.Fatal(err)
	}
	var lists map[string][]option
	if err := json.Unmarshal([]byte(out), &lists); err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	text.WriteString(optionsHead)
	for _, section := range sections {
		text.WriteString(section.text)
		for _, o := range lists[section.key] {
			if !ofTheMap.MatchString(o.Name) {
				text.WriteString(entry(o))
			}
		}
	}
	for _, list := range lists {
		for _, o := range list {
			if o.Description == "" {
				t.Errorf("%s has no description", o.Name)
			}
		}
	}
	const file = "../../docs/options.md"
	if *update {
		if err := os.WriteFile(file, []byte(text.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	committed, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(committed), text.String()); diff != "" {
		t.Errorf("docs/options.md is not what the modules say; -update writes it anew: -committed +made\n%s", diff)
	}
}

// entry is an option as the reference has it.
func entry(o option) string {
	facts := "required"
	switch {
	case o.ReadOnly:
		facts = "read-only"
	case o.Default != nil:
		facts = "default `" + strings.ReplaceAll(*o.Default, "{}", "{ }") + "`"
	}
	kind := o.Type
	if kind == "submodule" {
		kind = "a set"
	}
	kind = strings.ReplaceAll(kind, "submodule", "sets")
	return fmt.Sprintf("\n**`%s`**: %s\n\n> %s; %s\n", o.Name, strings.TrimSpace(strings.ReplaceAll(o.Description, "\n", " ")), kind, facts)
}
