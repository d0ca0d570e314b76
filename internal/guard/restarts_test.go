package guard

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/switchtest"
)

func TestTheTimerOfRestarts(t *testing.T) {
	const restarts = "set -- 600 'db.service\napp.service'"
	script := func(h *scripttest.Host, g Guard) string {
		h.StandIn("systemd-run", switchtest.SystemdRun)
		g.Confirm = time.Minute
		return g.RestartsScript()
	}
	running := files{"/run/systemd/units/invocation:deploy-ssh-d1-back.service": "-> x", ourDir + "restarts": "db.service\n"}
	runCases(t, script, []scriptCase{
		{name: "nothing restarts", prelude: "set -- 600 ''", before: files{ourDir: absent}, after: files{ourDir: absent}},
		{name: "it starts before the restarts", prelude: restarts, before: files{ourDir: absent}, actions: lines{"start back.sh"},
			after:    files{ourDir + "login-due": "-> 1600", ourDir + "restarts": "db.service\napp.service\n", ourDir + "back.toplevel": oldSystem + "\n"},
			contains: files{ourDir + "back.sh": "confirm='60'", ourDir + "network": "had_route="}},
		{name: "it counts from their end", prelude: "set -- 0 ''", before: running, after: files{ourDir + "login-due": "-> 1000"}},
		{name: "a second try postpones it", prelude: restarts, before: running, after: files{ourDir + "login-due": "-> 1600"}},
		{name: "but not after its rollback", prelude: restarts, before: files{ourDir + "decided": "-> back"}, status: 76},
		{name: "nor if the guard of the steps has ended", prelude: restarts, before: files{ourDir + "decided": "-> confirmed"}, status: 1, says: lines{"nothing was restarted"}},
		{name: "no restart without it", prelude: restarts + "; export REFUSE=back.sh", actions: lines{"start back.sh"}, status: 1, says: lines{"no bus"}},
		{name: "one that has ended is removed", prelude: restarts, before: files{theirDir + "restarts": "", theirDir + "back.result": ""},
			actions: lines{"start back.sh"}, after: files{theirDir: absent}},
		{name: "one that waits is not", prelude: restarts, before: files{theirDir + "restarts": "a"}, actions: lines{"start back.sh"}, after: files{theirDir + "restarts": "a"}},
	})
}

func TestTheTimerRestartsWithTheOldValues(t *testing.T) {
	restarted := files{ourDir + "restarts": "db.service\ntunnel.service\n\ntunnel.service\n", ourDir + "test.result": absent}
	runCases(t, wholeTimer(t), []scriptCase{
		{name: "no login comes", before: restarted, takes: 5, actions: append(lines{"restore", "old test"}, "restart db.service", "restart tunnel.service")},
		{name: "one comes", before: restarted, at: map[int]string{3: "ln -s confirmed " + ourDir + "decided"}, takes: 3},
	})
}
