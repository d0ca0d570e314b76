package activate

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestSshdsComplaints(t *testing.T) {
	t.Parallel()
	const tooOpen = "Permissions 0644 for '/etc/ssh/key' are too open."
	// The stand-in has one line from before the activation, which was at second 990, and the others from after it.
	const journal = `for arg; do case $arg in --since=@*) [ "${arg#*@}" -gt 980 ] || echo 'User root not allowed because not listed in AllowUsers' ;; esac; done
cat /run/lines`
	for name, tt := range map[string]struct{ lines, want string }{
		"nothing since the activation": {"Accepted publickey for root\n", ""},
		"a key's permissions": {
			tooOpen + "\nUnable to load host key \"/etc/ssh/key\": bad permissions\nUnable to load host key: /etc/ssh/key\nno hostkeys available -- exiting.\n",
			"sshd: " + tooOpen + "\nsshd: Unable to load host key: /etc/ssh/key\nsshd: no hostkeys available -- exiting.\n"},
		"repeats": {"Invalid user ann from 10.0.0.1 port 1\nInvalid user ann from 10.0.0.1 port 2\n", "sshd: Invalid user ann from 10.0.0.1 port 1\n"},
		"a scanner": {
			"ssh-rsa not in PubkeyAcceptedAlgorithms\nInvalid user pi from 10.0.0.17 port 1\nConnection closed by invalid user pi 10.0.0.17 port 1\n",
			"sshd: ssh-rsa not in PubkeyAcceptedAlgorithms\n"},
	} {
		scripttest.Each(t, name, func(t *testing.T, h *scripttest.Host) {
			h.Put(files{"/run/lines": tt.lines, ourDir + "network": "had_peer=10.0.0.1\n"})
			h.StandIn("journalctl", journal)
			h.StandIn("date", "echo 1000")
			h.StandIn("stat", "echo 990")
			h.StandIn("systemctl", "exit 3")
			h.StandIn("ip", ":")
			if got := h.Output(NoLoginScript("d1")); got != tt.want {
				t.Errorf("expected:\n%sgot:\n%s", tt.want, got)
			}
		})
	}
}
