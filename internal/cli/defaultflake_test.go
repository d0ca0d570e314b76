package cli

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
)

func TestFlakeFromTheEnvironment(t *testing.T) {
	t.Parallel()
	here := newFleetOnPaper(t, `{ nodes.web = node "web"; staging.stage = node "stage"; }`)
	other := newFleetOnPaper(t, `{ nodes.far = node "far"; }`).dir
	here.says(t, "DEPLOY_SSH_FLAKE=#staging list", 0, `^stage `)
	here.says(t, "DEPLOY_SSH_FLAKE=.#staging list", 0, `^stage [^\n]*\n(nix \| .*\n)*$`)
	here.says(t, "DEPLOY_SSH_FLAKE=.#staging list .", 0, `^web [^\n]*\n(nix \| .*\n)*$`)
	here.says(t, "DEPLOY_SSH_FLAKE="+other+" list", 0, `^far `, "using "+other+", from DEPLOY_SSH_FLAKE")
	here.says(t, "logs .#staging stgae", 2, `no node "stgae"`)
	here.says(t, "DEPLOY_SSH_FLAKE=fleet list", 2, "DEPLOY_SSH_FLAKE .*expected a path")
	here.says(t, "DEPLOY_SSH_FLAKE=.#web apply", 2, "only for --local", `export DEPLOY_SSH_FLAKE=\.\n`)
	here.says(t, "DEPLOY_SSH_FLAKE="+other+" --all", 2, "the command is missing")
	here.says(t, "DEPLOY_SSH_FLAKE="+other+" --refresh", 2, "No host was contacted")
	if code, out, _ := call(t, []string{"DEPLOY_SSH_FLAKE=" + other}); code != 2 || strings.Contains(out, "no flake") {
		t.Errorf("outside a flake, and without Nix: exit code %d\n%s", code, out)
	}
	// The suggestion must not lead to the variable's flake.
	if _, out, _, _ := here.run(t, nil, "DEPLOY_SSH_FLAKE="+other+" apply . web"); !strings.Contains(out, "deploy-ssh apply . web") {
		t.Errorf("no retry with the same flake:\n%s", out)
	}
}

func TestFlakeFromTheEnvironmentNamesThisMachine(t *testing.T) {
	t.Parallel()
	name := local.This().Name()
	f := newFleetOnPaper(t, `{ nodes."`+name+`".toplevel = system "here" { }; }`)
	f.says(t, "DEPLOY_SSH_FLAKE="+f.dir+"#"+name+" list --local", 0, "^"+name)
}
