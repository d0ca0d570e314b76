package flake

import (
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// TestSharedPkgs in the package nix has the rules. Here, each node must get the system that it gets when it is evaluated alone.
func TestNodesOfAHiveShareTheirPackages(t *testing.T) {
	t.Parallel()
	if machineLimits(freeMemory(t.Context(), child.Local{}, runtime.GOOS), 1).nodesPerProcess() < 3 {
		t.Skip("too little memory is free for several nodes in a process")
	}
	k := newKeeping(t, `{ nodes = {
		meta.nixpkgs = import ./nixpkgs { system = "x86_64-linux"; config = { }; overlays = [ ]; };
		defaults.nixpkgs.overlays = [ (_: _: builtins.trace "imported" { }) ];
		a = { }; b = { }; c = { };
		# The comparison of its arguments needs its own pkgs, which is an error that Nix can't catch.
		recursive = { pkgs, ... }: { nixpkgs.config.name = pkgs.hello.name; };
	}; }`)
	if err := os.CopyFS(filepath.Join(k.dir, "nixpkgs"), os.DirFS("../../nix/testdata/shared-pkgs/nixpkgs")); err != nil {
		t.Fatal(err)
	}
	evaluate := func(on, exclude string) (_ []nodemap.Node, imports int) {
		said := new(systemRuns)
		r := Request{Ref: k.ref, Stderr: func() io.Writer { return said }}
		selecting(t, on, exclude)(&r)
		m, err := Evaluator{Runner: k.run, Processes: 1}.Evaluate(t.Context(), r)
		if err != nil {
			t.Fatal(err)
		}
		nodes, _ := m.Chosen()
		return nodes, strings.Count(said.printed.String(), "trace: imported")
	}
	for _, tt := range []struct {
		on, exclude string
		// imports is how often nixpkgs is imported for the nodes; 0 if that doesn't matter.
		imports int
	}{{"a,b,c", "", 1}, {"a,recursive", "", 0}, {"a,recursive", "a", 0}} {
		nodes, imports := evaluate(tt.on, tt.exclude)
		if tt.imports > 0 && imports != tt.imports {
			t.Errorf("%+v: %d imports", tt, imports)
		}
		for _, n := range nodes {
			if alone, _ := evaluate(n.Name, ""); n.DrvPath.IsZero() || n.DrvPath != alone[0].DrvPath {
				t.Errorf("%+v: %s has %q and the error %q, but %q alone", tt, n.Name, n.DrvPath, n.EvalError, alone[0].DrvPath)
			}
		}
	}
}
