package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

func TestPlanFileUsesThePasswordCommand(t *testing.T) {
	store := nixtest.New(t)
	ref := store.Flake(t, `{ nodes.web = { ssh.user = "ann"; ssh.options = [ "ProxyCommand=false" ]; elevate = "sudo"; toplevel = system "web" {}; }; }`)
	asked := filepath.Join(t.TempDir(), "asked")
	env := append(store.Runner.Env, "XDG_STATE_HOME="+t.TempDir(), "DEPLOY_SSH_PASSWORD_COMMAND=echo $1 $2 >>"+asked)
	var screen bytes.Buffer
	for _, args := range []string{"plan " + ref + "#nodes --out plan", "apply --plan plan"} {
		Run(t.Context(), Process{Args: strings.Fields(args), Env: env, Dir: store.Runner.Dir, Stdout: &screen, Stderr: &screen})
	}
	if got, err := os.ReadFile(asked); string(got) != "web ann\nweb ann\n" {
		t.Errorf("the command was called with %q, %v; want once for each verb\n%s", got, err, &screen)
	}
}
