package probe

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestPortsOfSockets(t *testing.T) {
	listener := func(cgroup string) string { return "LISTEN 0 5 *:80 *:* ino:1 cgroup:" + cgroup + " <->" }
	listens := func(cgroup string) func(*machine) {
		return func(h *machine) { h.Answer("ss", "-Hltune", scripttest.Print("tcp "+listener(cgroup))) }
	}
	check(t, "ports.sh", example{
		files:   tree{"/proc/sys/net/ipv4/ip_local_port_range": "32768\t60999\n", "/run/ports": listener("/system.slice/web.socket") + "\n"},
		units:   units{},
		prepare: func(h *machine) { h.StandIn("ss", "") },
		call:    "say_closed_ports /run/ports",
	}, []example{
		{name: "it has closed its port", units: units{"web.socket": inactive}, want: "closed-port 80 web.socket silent"},
		{name: "the new system lacks it"},
		{name: "it listens", call: "say_listeners", prepare: listens("/system.slice/web.socket"), want: "listener tcp *:80 web.socket"},
		{name: "a container's socket listens", call: "say_listeners", prepare: listens("/system.slice/docker-1.scope/system.slice/web.socket")},
	})
}
