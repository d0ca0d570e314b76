package flake

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// An interrupted evaluation ends all its processes.
func TestInterruptedEvaluation(t *testing.T) {
	store := nixtest.New(t)
	ref := store.Flake(t, `{ nodes = let slow = name: { inherit name; toplevel = system (builtins.readFile (system "slow" { PATH = "`+os.Getenv("PATH")+`"; args = [ "-c" "sleep 600" ]; })) { }; };
	  in [ { name = "a"; toplevel = system "a" { }; } (slow "b") (slow "c") (slow "d") ]; }`) + "#nodes"
	s, err := Evaluator{Runner: store.Runner, Processes: 2}.Open(t.Context(), Request{Ref: ref})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	if err := s.Systems(ctx, func(nodemap.Node) { interrupt() }); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	commands, err := filepath.Glob("/proc/[0-9]*/cmdline")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range commands {
		if text, err := os.ReadFile(file); err == nil && strings.Contains(string(text), ref) {
			t.Errorf("%s still runs: %q", filepath.Dir(file), text)
		}
	}
}
