package nix_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/nix"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// written are the fields that people may write at a place of the map, by schema.json.
func written(t *testing.T, definition string) []string {
	t.Helper()
	var document struct {
		Defs map[string]struct {
			Properties map[string]struct{ ReadOnly bool }
		} `json:"$defs"`
	}
	if err := json.Unmarshal(nix.Schema, &document); err != nil {
		t.Fatal(err)
	}
	properties := document.Defs[definition].Properties
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(properties)), func(name string) bool { return properties[name].ReadOnly })
	if len(names) == 0 {
		t.Fatalf("schema.json has no fields of %s", definition)
	}
	return names
}

// A field that contract.nix doesn't know arrives as null, which means "inherit": the setting
// would be lost without a word.
func TestContractKnowsEachField(t *testing.T) {
	store := nixtest.New(t)
	set := func(definition string, but ...string) string {
		var b strings.Builder
		for _, name := range written(t, definition) {
			if !slices.Contains(but, name) {
				fmt.Fprintf(&b, "%s = %q; ", name, "x")
			}
		}
		return b.String()
	}
	text, err := eval(t, store, fmt.Sprintf(`
		let
		  made = map {
		    defaults = { elevate = "x"; ssh = { %s }; };
		    nodes = [ { toplevel = system "a"; ssh = { %s }; expect = { %s }; %s } ];
		  };
		  node = builtins.head made.nodes;
		  lost = place: set: builtins.filter (name: name != "") (builtins.map (name: if set.${name} == null then place + name else "") (builtins.attrNames set));
		in lost "" node ++ lost "ssh." node.ssh ++ lost "expect." node.expect ++ lost "defaults." made.defaults ++ lost "defaults.ssh." made.defaults.ssh`,
		set("shared"), set("entry"), set("expect"), set("node", "toplevel", "ssh", "expect")))
	if err != nil || text != "[]" {
		t.Errorf("these fields of schema.json are missing in the lists of contract.nix: %s %v", text, err)
	}
}

// Who makes a node map with modules can set each field, too.
func TestTypesHaveEachField(t *testing.T) {
	text, err := eval(t, nixtest.New(t), fmt.Sprintf(`builtins.filter (name: builtins.substring 0 1 name != "_")
		(builtins.attrNames ((lib.types { lib = import %s; }).listedNode.getSubOptions [ ]))`, nixpkgsLib(t)))
	if err != nil {
		t.Fatal(err)
	}
	var options []string
	if err := json.Unmarshal([]byte(text), &options); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(written(t, "node"), options); diff != "" {
		t.Errorf("-schema.json +the options of a node\n%s", diff)
	}
}

// A new field of a node costs an entry in schema.json and nothing else in Nix: here some are
// added to a copy, and come through the contract, the check of a flake and the option types.
func TestANewFieldIsInTheSchemaAlone(t *testing.T) {
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(".")); err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(dir, "schema.json"))
	if err != nil {
		t.Fatal(err)
	}
	var document map[string]any
	if err := json.Unmarshal(text, &document); err != nil {
		t.Fatal(err)
	}
	definitions := document["$defs"].(map[string]any)
	properties := func(name string) map[string]any {
		return definitions[name].(map[string]any)["properties"].(map[string]any)
	}
	properties("node")["weight"] = map[string]any{"description": "how heavy it is", "type": []string{"integer", "null"}}
	properties("node")["racks"] = map[string]any{"description": "where it stands", "items": map[string]any{"$ref": "#/$defs/rack"}}
	properties("entry")["banner"] = map[string]any{"description": "what it shows", "$ref": "#/$defs/name"}
	definitions["rack"] = map[string]any{
		"type": "object", "additionalProperties": false,
		"properties": map[string]any{"row": map[string]any{"description": "its row", "$ref": "#/$defs/name"}},
	}
	if text, err = json.Marshal(document); err == nil {
		err = os.WriteFile(filepath.Join(dir, "schema.json"), text, 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}

	const fields = `weight = 3; racks = [ { row = "a"; } ]; ssh.banner = "hello";`
	for _, test := range []struct{ name, nodes, want string }{
		{"as it is written", `{ web = { toplevel = 1; ` + fields + ` }; }`, ""},
		{"by the module system", `(lib.evalModules { modules = [
			{ options.nodes = lib.mkOption { type = (deploy.types { inherit lib; }).nodeMap; }; }
			{ nodes.nodes.web = { toplevel = 1; ` + fields + ` }; }
		]; }).config.nodes`, ""},
		{"with a slip", `{ web = { toplevel = 1; racks = [ { raw = "a"; } ]; }; }`, `nodes.web.racks[0].raw: unknown field; did you mean "row"? (known: row)`},
	} {
		t.Run(test.name, func(t *testing.T) {
			expression := fmt.Sprintf(`let
				lib = import %s; deploy = import %s/lib.nix;
				contract = (import %[2]s/check.nix).contract (%[3]s);
				web = builtins.head contract.map.nodes;
			in { inherit (web) weight racks; banner = web.ssh.banner or null;
				problems = map (p: "${p.path}: ${p.text}") ((import %[2]s/validate.nix).contract contract.map); }`, nixpkgsLib(t), dir, test.nodes)
			if test.want != "" {
				expression = strings.Replace(expression, "inherit (web) weight racks;", "", 1)
			}
			result, err := nixtest.New(t).Runner.Run(t.Context(), child.Command{
				Name: "nix-instantiate", Args: []string{"--eval", "--strict", "--json", "--expr", expression}, Subject: "nix-instantiate",
			})
			if err != nil {
				t.Fatal(err)
			}
			want := `{"banner":"hello","problems":[],"racks":[{"row":"a"}],"weight":3}`
			if test.want != "" {
				want = fmt.Sprintf(`{"banner":null,"problems":[%q]}`, test.want)
			}
			if diff := cmp.Diff(want, strings.TrimSpace(string(result.Stdout))); diff != "" {
				t.Errorf("-want +got\n%s", diff)
			}
		})
	}
}
