package storefiles

import (
	"context"
	"os/exec"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestScripts(t *testing.T) {
	tooltest.CheckScript(t, "files", There{Dir: storepath.Dir}.text("list a b 1; contents a; system a"))
}

// localShell runs a host's scripts on this machine.
type localShell struct{}

func (localShell) Run(ctx context.Context, s remote.Script) error {
	cmd := exec.CommandContext(ctx, "sh", "-c", s.Text)
	cmd.Stdout = s.Output
	return cmd.Run()
}
