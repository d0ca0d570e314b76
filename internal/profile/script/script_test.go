package script

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/steps/command"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
)

func TestScripts(t *testing.T) {
	vars := shell.Assign(shell.Vars{"name": "home", "kind": "custom", "link": "", "activation": "", "wanted": "", "login": "ann", "history": false})
	tooltest.CheckScript(t, "profile", vars+command.Functions+profileScript)
	tooltest.CheckScript(t, "ask", functions+"ask_profile home ann '' read\n")
}
