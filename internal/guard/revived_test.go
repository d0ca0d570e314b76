package guard

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestRevivedServicesAreStopped(t *testing.T) {
	const (
		running = "/run/systemd/units/invocation:"
		vpnFile = unitFiles + "vpn.service"
		refuses = "ln -sfn 'it accepted no new login' " + ourDir + "refused"
		logsIn  = "rm -f " + ourDir + "refused; ln -s yes " + ourDir + "reached"
	)
	stopsVPN := append(switchesBack, "stop vpn.service")
	wanted := lines{"-P WantedBy*", "echo multi-user.target"}
	usual := append(wanted, "stop *", "rm "+running+"$3; echo dev eth0 >/run/route")
	sameRoute := files{"/run/route": "dev eth0\n"}
	prepare := wholeTimer(t)
	runCases(t, func(h *scripttest.Host, g Guard) string {
		timer := prepare(h, g)
		h.Put(files{
			ourDir + "network": "had_peer=198.51.100.7 had_uplinks=eth0:physical:static", ourDir + "before.route": "dev eth0\n", ourDir + "before.files": "",
			ourDir + "services": running + "web.service\n", running + "web.service": "-> a", running + "vpn.service": "-> b",
			oldSystem + unitFiles + "web.service": "x", oldSystem + vpnFile: "Type=oneshot RemainAfterExit=yes",
			"/run/route": "dev wg0\n", "/run/link": "", "/run/neighbour": "",
		})
		h.StandIn("ip", `case $* in *'route get'*) sed 's/^/x /' /run/route | grep . ;; *link*) cat /run/link ;; neighbour*) cat /run/neighbour ;; esac`)
		return timer
	}, []scriptCase{
		{name: "a VPN has taken our route", systemctl: usual, takes: 10, actions: stopsVPN,
			contains: files{rescueNote: "had changed to dev wg0\nevent it stopped vpn.service"}},
		{name: "it drops our packets", systemctl: usual, before: files{"/run/route": ""}, takes: 11, actions: stopsVPN, omits: lines{"reboot"}},
		{name: "logins are refused", systemctl: usual, before: sameRoute, at: map[int]string{7: refuses}, takes: 10, actions: stopsVPN},
		{name: "it was in a crash loop", systemctl: usual, takes: 10, actions: stopsVPN,
			before: files{ourDir + "services": running + "web.service\n" + running + "vpn.service\n", ourDir + "before.failing": "vpn.service\n"}},
		{name: "a retry returns to an older system with it", systemctl: usual, before: files{ourDir + "before.files": absent, newSystem + vpnFile: "x"}, takes: 10, actions: stopsVPN},
		{name: "it refuses to stop", systemctl: wanted, takes: 10, actions: stopsVPN, says: lines{"could not stop vpn.service"}},

		{name: "the deployer is offline", systemctl: usual, before: sameRoute, takes: 10, actions: switchesBack, after: files{rescueNote: absent}},
		{name: "it has left the mesh", systemctl: usual, before: with(sameRoute, files{ourDir + "before.route": "dev tailscale0\n"}), takes: 10, actions: switchesBack},
		{name: "the gateway is down", systemctl: usual, takes: 15, actions: switchesBack,
			before: files{ourDir + "before.route": "via 192.0.2.9 dev eth0\n", "/run/route": "via 192.0.2.9 dev eth0\n", "/run/neighbour": "FAILED"}},
		{name: "the cable is out", systemctl: usual, before: files{"/run/route": "", "/run/link": "2: eth0: <NO-CARRIER,UP>"}, takes: 15, actions: switchesBack},
		{name: "a login works after a penalty", systemctl: usual, at: map[int]string{6: refuses, 8: logsIn}, takes: 8, actions: switchesBack},
		{name: "somebody switches meanwhile", systemctl: usual, at: map[int]string{7: "ln -sfn " + thirdSystem + " " + currentSystem}, takes: 10, actions: switchesBack},
		{name: "only the older system has it", systemctl: usual, before: files{ourDir + "before.files": absent}, takes: 5, actions: switchesBack},
		{name: "the host is in emergency mode", at: map[int]string{6: ": >/run/emergency"}, before: files{"/run/route": ""},
			systemctl: append(lines{"-q is-active emergency.target", "[ -e /run/emergency ]"}, usual...), takes: 10, actions: switchesBack},
		{name: "it is a job", systemctl: usual, before: files{oldSystem + vpnFile: "Type=oneshot"}, takes: 5, actions: switchesBack},
		{name: "it starts on demand", takes: 5, actions: switchesBack},
	})
}
