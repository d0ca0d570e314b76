package action

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

// The guard runs an undo without a deployer. The step stays in the host's list, in the line by which the guard knows that it began.
func TestUndoForTheGuard(t *testing.T) {
	a := actor(t)
	step := nodemap.Step{Name: "migrate", Run: nodemap.Command{Script: "true"}, Undo: nodemap.Command{Script: "echo undone"}}
	u, err := a.Undoable(step)
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Do(t.Context(), step, io.Discard); err != nil {
		t.Fatal(err)
	}
	scripttest.Ran(u.Undo)
	guard := exec.CommandContext(t.Context(), "sh")
	guard.Stdin = strings.NewReader(u.Undo)
	if out, err := guard.CombinedOutput(); err != nil || string(out) != "undone\n" {
		t.Errorf("the undo printed %q, %v", out, err)
	}
	if noted, err := os.ReadFile(filepath.Join(a.root, "nix/var/deploy-ssh/steps")); err != nil || string(noted) != u.Noted+"\n" {
		t.Errorf("expected the line %q, got %q, %v", u.Noted, noted, err)
	}
}
