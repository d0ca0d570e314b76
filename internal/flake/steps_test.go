package flake

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// Steps arrive as they are written, with what they refer to. No system is evaluated for that.
func TestSteps(t *testing.T) {
	store := nixtest.New(t)
	const outputs = `{ nodes = {
	  defaults.before = [ { name = "drained"; on = "deployer"; run = [ "./pool" "drain" ]; undo = [ "./pool" "enable" ]; } ];
	  defaults.after = [ { name = "enabled"; run = "${system "unused" { }}"; } ];
	  nodes.web = {
	    toplevel = abort "no system";
	    before = [
	      { name = "dataset"; when.run = "test -e /dev/zfs"; check.run = "zfs list tank"; run = "${system "zfs" { }}/bin/zfs create tank"; timeout = "1h30m"; }
	      { name = "motd"; put = { path = "/etc/motd"; file = ./flake.nix; mode = "0600"; }; }
	    ];
	    after = [
	      { name = "admin"; check = { fact = "user"; args.name = "deploy"; matches.properties.groups.contains.const = "wheel"; equals = null; }; }
	      { name = "enabled"; programs = [ (system "curl" { }) ]; run = "true"; check.port = 80; always = true; autoRollback = true; within = "1m"; }
	    ];
	    facts.pool = { run = "zpool list"; schema.type = "string"; };
	  };
	}; }`
	m, err := evaluate(t, store, outputs, "nodes", func(r *Request) { r.SettingsOnly = true })
	if err != nil {
		t.Fatal(err)
	}
	if m, err = settings.Complete(m, settings.Environment{}); err != nil {
		t.Fatal(err)
	}
	web := m.Nodes[0]
	var needs []string
	for _, need := range web.Needs {
		needs = append(needs, need.Path.Name()+" "+need.DrvPath.Name()+" "+need.Output)
	}
	if diff := cmp.Diff([]string{"curl curl.drv out", "flake.nix  ", "zfs zfs.drv out"}, slices.Sorted(slices.Values(needs))); diff != "" {
		t.Errorf("needs (-want +got):\n%s", diff)
	}
	zfs, curl, file := pathOf(t, web, "zfs"), pathOf(t, web, "curl"), pathOf(t, web, "flake.nix")
	if _, err := os.Stat(file); err != nil {
		t.Errorf("the file was not copied to the store: %v", err)
	}
	want := nodemap.Steps{
		Before: []nodemap.Step{
			{Name: "drained", Place: nodemap.Place{On: "deployer"}, Run: program("./pool", "drain"), Undo: program("./pool", "enable")},
			{Name: "dataset", When: &nodemap.Check{Run: script("test -e /dev/zfs")}, Check: &nodemap.Check{Run: script("zfs list tank")},
				Run: script(zfs + "/bin/zfs create tank"), Timeout: nodemap.Duration(90 * time.Minute)},
			{Name: "motd", Put: &nodemap.Put{Path: "/etc/motd", File: file, Mode: "0600"}},
		},
		After: []nodemap.Step{
			{Name: "admin", Check: &nodemap.Check{
				Fact: "user", Args: map[string]string{"name": "deploy"}, Matches: json.RawMessage(`{"properties":{"groups":{"contains":{"const":"wheel"}}}}`)}},
			{Name: "enabled", Place: nodemap.Place{Programs: []string{curl}}, Run: script("true"), Check: &nodemap.Check{Port: 80}, Always: true, GoBack: true, Within: nodemap.Duration(time.Minute)},
		},
		Facts: map[string]nodemap.Fact{"pool": {Run: script("zpool list"), Schema: json.RawMessage(`{"type":"string"}`)}},
	}
	if diff := cmp.Diff(want, nodemap.Steps{Before: web.Before, After: web.After, Facts: web.Facts}); diff != "" {
		t.Errorf("steps (-want +got):\n%s", diff)
	}
}

func script(text string) nodemap.Command      { return nodemap.Command{Script: text} }
func program(words ...string) nodemap.Command { return nodemap.Command{Words: words} }

// pathOf is the path of a need by its name.
func pathOf(t *testing.T, n nodemap.Node, name string) string {
	t.Helper()
	for _, need := range n.Needs {
		if strings.HasSuffix(need.Path.String(), "-"+name) {
			return need.Path.String()
		}
	}
	t.Fatalf("the node doesn't need %s", name)
	return ""
}

// A kept map brings what its steps need, and counts only while the store has that.
func TestKeptSteps(t *testing.T) {
	k := newKeeping(t, `{ nodes.web = { toplevel = system "w" {}; before = [ { name = "a"; run = "${system "tool" {}}"; } ]; }; }`)
	first, evaluated := k.evaluate(nil)
	if !evaluated || len(first.Nodes[0].Needs) != 1 {
		t.Fatalf("evaluated %v, needs %v", evaluated, first.Nodes[0].Needs)
	}
	second, evaluated := k.evaluate(nil)
	if diff := cmp.Diff(first.Nodes, second.Nodes); evaluated || diff != "" {
		t.Errorf("evaluated %v, -first +second\n%s", evaluated, diff)
	}
	need := first.Nodes[0].Needs[0]
	if _, err := k.store.Runner.Run(t.Context(), child.Command{Name: "nix-store", Args: []string{"--delete", need.DrvPath.String()}}); err != nil {
		t.Fatal(err)
	}
	if _, evaluated = k.evaluate(nil); !evaluated {
		t.Error("the map is not evaluated again, although the derivation of a step's program is gone")
	}
	if _, err := os.Stat(need.DrvPath.String()); err != nil {
		t.Error(err)
	}
}
