package action

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestScripts(t *testing.T) {
	a, step := &Actor{RunID: "id", Host: remote.New(&remotetest.Host{}, remote.Settings{})}, nodemap.Step{Name: "it's"}
	place := func() shell.Vars { return shell.Vars{"folder": "/", "name": "x", "key": "k"} }
	put := place()
	for _, name := range []string{"line", "owner", "group", "mode", "limit", "digest", "size", "force", "most", "files"} {
		put[name] = "x"
	}
	run := steps.Variables(a.Node, "")
	for _, name := range []string{"line", "user", "programs", "needs", "copied", "arguments", "limit", "size", "outage"} {
		run[name] = "x"
	}
	for name, text := range map[string]string{
		"note": a.script("note.sh", step, shell.Vars{"line": "x"}), "close": a.script("close.sh", step, shell.Vars{"runs": "x", "kept": ""}),
		"remember": a.script("remember.sh", step, shell.Vars{}),
		"outcome":  a.script("outcome.sh", step, shell.Vars{"line": "x"}), "stop": a.script("stop.sh", step, shell.Vars{"line": "x"}),
		"run": "# shellcheck disable=SC2317,SC2329 # it calls become indirectly\n" + scripts.Program("unattended.sh", nil).String() + a.script("run.sh", step, run),
		"put": a.script("put.sh", step, put), "restore": a.script("restore.sh", step, place()),
		"show": a.script("show.sh", step, put), "get": a.script("get.sh", step, put), "here": a.script("here.sh", step, put),
	} {
		tooltest.CheckScript(t, name, text)
	}
}
