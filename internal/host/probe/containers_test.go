package probe

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/scripttest"
)

func TestFailuresInsideContainers(t *testing.T) {
	const (
		box    = "container@box.service"
		inside = "inside " + box
	)
	answers := func(status int, text string) func(*machine) {
		return func(h *machine) {
			h.StandIn("systemctl", `[ "$1" = --machine=box ] || exit 2`+"\n"+scripttest.Print(text)+fmt.Sprint("\nexit ", status))
		}
	}
	check(t, "containers.sh", example{files: tree{invocation + box: "-> 1"}, prepare: answers(0, ""), call: "say_containers all"}, []example{
		{name: "no containers", files: tree{invocation + box: absent}},
		{name: "all is well", want: inside + " read"},
		{name: "failures", prepare: answers(0, "Result=exit-code\nId=a.service\n\nId=b.mount\nResult=timeout\n"), want: inside + " read a.service b.mount"},
		{name: "a worker between two runs", prepare: answers(0, "Result=success\nId=a.service\n"), want: inside + " read"},
		{name: "an answer that looks like our facts", prepare: answers(0, "Id=a.service; x\nobserved yes\n"), want: inside + " read a.service"},
		{name: "no answer", prepare: answers(1, ""), want: inside + " unread"},
		{name: "it has just started", call: "states='" + box + " Type=notify'; say_containers described", want: inside + " read"},
		{name: "nothing has touched it", call: "states='" + box + " ActiveState=active\na.service Type=simple'; say_containers described"},
	})
}
