package deploy

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host/moves"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestEndOfAStop(t *testing.T) {
	const state = "/run/deploy-ssh-modules/m/"
	for name, c := range map[string]struct {
		stop, status, says, called string
		fails                      bool
	}{
		"as the probe saw it":          {stop: "token 7\n", status: "0", says: "ended\n", called: "give_up\n"},
		"another deploy has taken it":  {stop: "token 77\n", status: "0", called: scripttest.Absent},
		"it has ended since":           {stop: scripttest.Absent, status: "0", called: scripttest.Absent},
		"its units don't start at all": {stop: "token 7\n", status: "1", called: "give_up\n", fails: true},
	} {
		scripttest.Each(t, name, func(t *testing.T, h *scripttest.Host) {
			h.Put(scripttest.Files{state + "stop": c.stop, state + "program": "echo $1 >/run/called; exit " + c.status, "/run/current-system": "", "/nix/var": scripttest.Folder})
			if got := h.Run(endStopScript(moves.Stop{Module: "m", Token: "7"})); got.Stdout != c.says || (got.Status != 0) != c.fails {
				t.Errorf("got %+v", got)
			}
			h.Expect(scripttest.Files{"/run/called": c.called})
		})
	}
}
