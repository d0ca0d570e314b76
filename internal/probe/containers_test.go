package probe

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestFailuresInsideContainers(t *testing.T) {
	const (
		box      = "container@box.service"
		old, now = "/nix/store/old", "/nix/store/new"
		unitFile = "/etc/systemd/system/" + box
		settings = "/etc/nixos-containers/box.conf"
		fails    = "Result=exit-code\nId=a.service\n"
		same     = "inside " + box + " "
	)
	answers := func(status int, text string) func(*machine) {
		return func(h *machine) {
			h.StandIn("systemctl", `[ "$1" = --machine=box ] || exit 0`+"\n"+scripttest.Print(text)+fmt.Sprint("\nexit ", status))
		}
	}
	check(t, "failures.sh", example{files: tree{invocation + box: "-> 1"}, prepare: answers(0, ""), call: "failed_units"}, []example{
		{name: "no containers", files: tree{invocation + box: absent}, prepare: answers(0, fails)},
		{name: "all is well", call: "failures", want: "units-read yes"},
		{name: "failures", prepare: answers(0, fails+"\nId=b.mount\nResult=timeout\n"), want: "box/a.service; box/b.mount"},
		{name: "a worker between two runs", prepare: answers(0, "Result=success\nId=a.service\n")},
		{name: "a transient unit", prepare: answers(0, fails+"Transient=yes\n")},
		{name: "a connection", prepare: answers(0, "Result=exit-code\nId=sshd@7-peer:22.service\n")},
		{name: "another instance", prepare: answers(0, "Result=exit-code\nId=worker@7.service\n"), want: "box/worker@7.service"},
		{name: "an answer that looks like our facts", prepare: answers(0, "Id=a.service; x\nobserved yes\n"), want: "box/a.service"},
		{name: "no answer", prepare: answers(1, ""), call: "failures", want: "units-read yes; inside " + box + " unread"},
	})
	const onlyNew = "units-read yes; " + same + now + "; failed box/a.service"
	files := tree{invocation + box: "-> 1", old + unitFile: "a", now + unitFile: "a", old + settings: "a", now + settings: "a"}
	check(t, "failures.sh", example{files: merged(generations, files), prepare: answers(0, fails), call: "failures"}, []example{
		{name: "an unchanged container", want: "units-read yes; " + same + now + "; " + same + old + "; failed box/a.service"},
		{name: "another unit", files: tree{old + unitFile: "b"}, want: onlyNew},
		{name: "another system inside", files: tree{old + settings: "b"}, want: onlyNew},
		{name: "another secret", files: tree{"/run/deploy-ssh-secrets/.old/units": box + " run\n"}, want: "units-read yes; failed box/a.service"},
	})
}
