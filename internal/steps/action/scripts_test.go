package action

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/command"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
)

func TestScripts(t *testing.T) {
	a, step := &Actor{RunID: "id", Host: remote.New(&remotetest.Host{}, remote.Settings{})}, nodemap.Step{Name: "it's"}
	place := func() shell.Vars { return shell.Vars{"folder": "/", "name": "x", "key": "k"} }
	put := place()
	for _, name := range []string{"line", "owner", "group", "mode", "limit", "digest", "size"} {
		put[name] = "x"
	}
	run := steps.Variables(a.Node, "")
	for _, name := range []string{"line", "user", "programs", "needs", "copied", "limit", "size"} {
		run[name] = "x"
	}
	for name, text := range map[string]string{
		"note": a.script(noteScript, step, shell.Vars{"line": "x"}), "close": a.script(closeScript, step, shell.Vars{"runs": "x", "kept": ""}),
		"remember": a.script(rememberScript, step, shell.Vars{}),
		"run":      command.Functions + "attended() { attended=$!; }\n" + a.script(runScript, step, run),
		"put":      a.script(placeFunctions+putScript, step, put), "restore": a.script(placeFunctions+restoreScript, step, place()),
		"show": "files='' most=1\n" + showScript, "get": shell.Assign(place()) + "limit=3 most=1\n" + placeFunctions + getScript, "here": hereScript,
	} {
		tooltest.CheckScript(t, name, text)
	}
}
