package activate

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/switchtest"
)

func TestStopSwitches(t *testing.T) {
	const test = "deploy-ssh-d2-test.service"
	active := lines{"-P ActiveState *", "echo active"}
	runCases(t, only(func(Run) string { return takeOverScript(newSystem) }), []scriptCase{
		{name: "an activation stops, and its timer waits", before: files{theirDir + "test.sh": "", theirDir + "back.sh": "", theirDir + "boot.sh": ""}, systemctl: active,
			actions: lines{"stop " + test}, says: lines{"run d2"}, after: files{theirDir + "login-due": "-> 1600"}},
		{name: "a rollback stops", before: files{theirDir + "test.sh": "", theirDir + "test.result": "", theirDir + "back.sh": "", theirDir + "decided": "-> back"},
			systemctl: active, actions: lines{"stop deploy-ssh-d2-back.service"}},
		{name: "a deaf unit is killed", before: files{theirDir + "test.sh": ""}, systemctl: append(active, "stop *", "exit 124"),
			actions: lines{"stop " + test, "-s KILL kill " + test, "stop " + test}},
		{name: "nothing switches", before: files{theirDir + "test.sh": ""}, systemctl: lines{"*list-jobs", "echo 1 app.service stop running"}},
		{name: "another tool switches", systemctl: lines{"*list-jobs", "echo 1 app.service stop running"},
			before: files{"/run/nixos/start-list": "x\n", "/proc/5000000/fd/3": "-> /run/nixos/switch-to-configuration.lock"}},
		{name: "without the lock", prelude: ousted, status: 75},
		{name: "a file system is checked", systemctl: lines{"*list-jobs", "echo 1 systemd-fsck@a.service restart running"}, status: 1},
		{name: "jobs and lists", prelude: `kill() { did kill $(printf '%s\n' "$@" | sort -u); }`,
			before: with(switchtest.Processes, files{"/run/nixos/start-list": "gone.service\nkept.service\nrescue.target\ngenerated.mount\n",
				oldSystem + unitFiles + "gone.service": "x", oldSystem + unitFiles + "kept.service": "x", newSystem + unitFiles + "kept.service": "x"}),
			systemctl: lines{"-P WantedBy*", "echo x", "-P ControlPID * fw.service", "echo 5000001", "-P ControlPID *", "echo 0", "*list-jobs", scripttest.Print(
				"1 b.service start waiting", "2 local-fs.target start waiting", "3 c.service stop waiting",
				"4 a.device start running", "5 fw.service reload running", "6 web.service reload running", "7 a.service start running")},
			actions: lines{"cancel 2", "cancel 1", "cancel 4", "kill -KILL 5000001 5000002", "stop a.service"}, says: lines{"start of a.device, reload of fw.service"},
			after: files{"/run/nixos/start-list": "generated.mount\nkept.service\n", "/run/nixos/reload-list": "fw.service\nweb.service\n"}},
	})
}
