package placement

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/restarts"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestScripts(t *testing.T) {
	h, s := remote.New(&remotetest.Host{}, remote.Settings{}), &Set{salt: "salt", files: []file{{name: "db", owner: "root", group: "root", mode: "400"}}}
	with := func(more shell.Vars) shell.Vars {
		for name, value := range s.vars() {
			more[name] = value
		}
		return more
	}
	for name, text := range map[string]string{
		"place":    s.script("place.sh", with(shell.Vars{"due": "db", "size": 3, "limit": 1, "own_script": "x", "total": "x", "since": "", "longest": 1, "refills": false}), h),
		"survey":   s.script("survey.sh", with(shell.Vars{"requested": "", "supplied": "", "spared": ""}), h),
		"settle":   s.settleScript(h, restarts.Plan{}, &Settling{Toplevel: "/nix/store/x"}),
		"restore":  s.RestoreScript(h, "/nix/store/x"),
		"own":      s.ownProgram().String(),
		"tidy":     s.script("tidy.sh", with(shell.Vars{"back": false, "spared": "", "keeps_extra": false, "origin": "", "watch": "", "old_system": ""}), h),
		"claims":   s.script("claims.sh", with(shell.Vars{"succeeded": true}), h),
		"endwatch": scripts.Program("endwatch.sh", shell.Vars{"secrets_folder": Folder, "watch": "id", "failed": false}).String(),
	} {
		tooltest.CheckScript(t, name, text)
	}
}
