package peers

import (
	"slices"
	"strings"
	"testing"
)

func TestRows(t *testing.T) {
	seen := map[string]bool{}
	for _, r := range Table() {
		key := string(r.Kind) + " " + strings.ToLower(r.Theirs)
		if seen[key] {
			t.Errorf("%s stands twice: only the first would be found", key)
		}
		seen[key] = true
		if r.Ours == "" && r.Note == "" {
			t.Errorf("%s: neither what to write nor why nothing", key)
		}
		if len(r.Tools) == 0 {
			t.Errorf("%s: whose is it?", key)
		}
		if strings.ContainsAny(r.Note+r.Ours, "|\n") {
			t.Errorf("%s: the texts are cells of a table", key)
		}
	}
}

func TestFind(t *testing.T) {
	for _, tt := range []struct {
		kind         Kind
		name, remedy string
	}{
		{Field, "targetHost", "write host"},
		{Field, "TARGETHOST", "write host"},
		{Field, "targetPort", "write ssh.port"},
		{Flag, "no-reexec", "leave it out: deploy-ssh builds only the systems"},
		{Flag, "targethost", ""},
		{Field, "tags", ""},
		{Verb, "deploy", "write deploy-ssh apply"},
		{Verb, "switch", ""},
	} {
		row, found := Find(tt.kind, tt.name)
		if found != (tt.remedy != "") || found && row.Remedy() != tt.remedy {
			t.Errorf("%s %s: found %v, %q, want %q", tt.kind, tt.name, found, row.Remedy(), tt.remedy)
		}
	}
	if row, _ := Find(Field, "targetHost"); row.Names() != "colmena, morph and wire" || row.Full() != "deployment.targetHost" {
		t.Errorf("got %q of %q", row.Full(), row.Names())
	}
}

func TestEveryToolHasRows(t *testing.T) {
	of := func(tool Tool, kinds ...Kind) []Row {
		return slices.DeleteFunc(Table(), func(r Row) bool { return !slices.Contains(kinds, r.Kind) || !slices.Contains(r.Tools, tool) })
	}
	for _, tool := range []Tool{Colmena, DeployRS, Morph, Wire} {
		if len(of(tool, Field)) < 5 || len(of(tool, Flag)) < 5 {
			t.Errorf("%s: %d fields, %d flags", tool, len(of(tool, Field)), len(of(tool, Flag)))
		}
	}
	if len(of(NixosRebuild, Flag, Verb)) < 15 {
		t.Error("nixos-rebuild has too few")
	}
}
