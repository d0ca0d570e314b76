package probe

import (
	"testing"
)

// withNetwork gives a host an ip and an ss that print the files in /run/net. We have logged in through a gateway.
func withNetwork(h *machine) {
	h.Env = []string{"SSH_CONNECTION=198.51.100.9 4000 192.0.2.7 22"}
	h.Put(tree{
		"/run/net/default-4": "default via 192.0.2.1 dev eth0\n", "/run/net/default-6": "",
		"/run/net/addresses": "2: eth0 inet 192.0.2.7/24 scope global eth0\n3: wg0 inet 10.0.0.1/24 scope global wg0\n",
		"/run/net/peer":      "198.51.100.9 via 192.0.2.1 dev eth0\n", "/run/net/gateway": "REACHABLE\n",
		"/run/net/listening": "LISTEN 0 128 0.0.0.0:22 0.0.0.0:*\n", "/sys/class/net/eth0/device": "",
	})
	h.Answer("ip", "-* route show default", "cat /run/net/default$1", "-o address show up scope global", "cat /run/net/addresses",
		"route get 198.51.100.9", "cat /run/net/peer", "neighbour show to 192.0.2.1 dev eth0", "cat /run/net/gateway")
	h.Answer("ss", "-Hltn sport = :22", "cat /run/net/listening")
}

func TestEvidenceOfFailure(t *testing.T) {
	after := func(event, change string) string {
		return `eval "$(describe_network ` + event + `)"; cd /run/net; ` + change + "; evidence_of_failure"
	}
	const newAddress = "echo '2: eth0 inet 192.0.2.8/24' >addresses"
	leased := tree{"/run/net/addresses": "2: eth0 inet 192.0.2.7/24 scope global dynamic eth0\n"}
	later := func(changed units) func(*machine) { return func(h *machine) { h.SetUnitsAt(uptime+1, changed) } }
	check(t, "health.sh", example{units: units{"sshd.socket": ""}, prepare: withNetwork, call: after("switch", "sleep 1")}, []example{
		{name: "healthy", call: after("switch", "echo $had_uplinks"), want: "eth0:physical:static"},
		{name: "the link is down", call: after("switch", "echo 'default dev eth0 linkdown' >default-4"), want: "it had no default route"},
		{name: "only IPv6", files: tree{"/run/net/default-4": "", "/run/net/default-6": "default dev eth0\n"}, call: after("switch", ": >default-6"), want: "it had no default route"},
		{name: "a neighbour needs no route", files: tree{"/run/net/peer": "198.51.100.9 dev eth0\n"}, call: after("switch", ": >default-4")},
		{name: "another static address", call: after("switch", newAddress), want: "it had lost its address 192.0.2.7 on eth0"},
		{name: "another address and port after a boot", call: after("boot", ": >listening; "+newAddress)},
		{name: "a new lease", files: leased, call: after("switch", newAddress)},
		{name: "no lease", files: leased, call: after("switch", "echo '3: wg0 inet 10.0.0.1/24' >addresses"), want: "it had no address on eth0"},
		{name: "no route to us", call: after("switch", "rm peer"), want: "it had no route to 198.51.100.9"},
		{name: "a silent gateway", call: after("switch", "echo FAILED >gateway; network_fault; echo INCOMPLETE >gateway"), want: "silent-gateway; its gateway did not answer"},
		{name: "sshd listens elsewhere", call: after("switch", "echo 'LISTEN 0 1 127.0.0.1:22 x' >listening"), want: "nothing listened on port 22"},
		{name: "other ways to listen", call: after("switch", `for a in '*' '[::]' 192.0.2.7; do echo " $a:22 " >listening; evidence_of_failure; done`)},
		{name: "Tailscale SSH", files: tree{"/run/net/listening": ""}, prepare: later(units{"sshd.socket": inactive})},
		{name: "no sshd after a boot", prepare: later(units{"sshd.socket": failed}), call: after("boot", "sleep 1"), want: "sshd did not start"},
		{name: "rescue mode by choice", files: tree{invocation + "rescue.service": "-> id"}, units: units{"rescue.target": ""}},
		{name: "rescue mode", units: units{"rescue.target": ""}, call: "in_emergency_mode && echo yes", want: "yes"},
		{name: "emergency mode", want: "it went into emergency mode, because data.mount failed", prepare: func(h *machine) {
			h.Answer("systemctl", "-q is-active emergency.target", ":", "*--state=failed,inactive list-units", "echo data.mount; echo a.mount", "-P Requires show local-fs.target", "echo boot.mount data.mount")
		}},
	})
}

func TestLoginBehindSudo(t *testing.T) {
	check(t, "network.sh", example{
		files: tree{"/proc/5000000/stat": "5000000 (sshd) S 1 0\n"},
		call:  `mkdir /proc/$$; echo "$$ (a) b) S 5000000 0" >/proc/$$/stat; read_login; echo $login_peer $login_address $login_port`,
	}, []example{
		{name: "sudo", files: tree{"/proc/5000000/environ": "A=b\x00SSH_CONNECTION=198.51.100.9 4000 192.0.2.7 22\x00"}, want: "198.51.100.9 192.0.2.7 22"},
		{name: "doas", want: "198.51.100.9 192.0.2.7 22", prepare: func(h *machine) {
			h.StandIn("ss", `echo '0 0 a:1 b:2 pid=1,fd=3'; echo '0 0 c:1 d:2 pid=5000000,fd=10'; echo '0 0 [::ffff:192.0.2.7]:22 [::ffff:198.51.100.9]:4000 pid=5000000,fd=4'`)
		}},
	})
}
