package nodemap

import (
	gocmp "cmp"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/nix"
)

// The structs have exactly the fields of nix/schema.json: a field that only one of them has
// would be lost in silence.
func TestFieldsAreTheSchema(t *testing.T) {
	type definition struct {
		Ref        string                `json:"$ref"`
		Stored     string                `json:"x-stored"`
		Properties map[string]definition `json:"properties"`
	}
	var document struct {
		Defs map[string]definition `json:"$defs"`
	}
	if err := json.Unmarshal(nix.Schema, &document); err != nil {
		t.Fatal(err)
	}
	var want []string
	var walk func(path string, d definition)
	walk = func(path string, d definition) {
		if d.Ref != "" {
			d = document.Defs[strings.TrimPrefix(d.Ref, "#/$defs/")]
		}
		if d.Properties == nil {
			want = append(want, path)
		}
		for name, property := range d.Properties {
			walk(strings.TrimPrefix(path+"."+gocmp.Or(property.Stored, name), "."), property)
		}
	}
	walk("", document.Defs["node"])
	// Package flake turns this one into the EvalError.
	want = slices.DeleteFunc(want, func(name string) bool { return name == "evalFailed" })
	want = append(want, "deploy.unlessUpgraded") // a map writes it as a value of autoRollback
	slices.Sort(want)

	var got []string
	for _, f := range Fields(Node{}) {
		got = append(got, f.Name)
	}
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-nix/schema.json +Node\n%s", diff)
	}
}
