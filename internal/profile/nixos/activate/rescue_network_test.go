package activate

import (
	"os/exec"
	"testing"
)

func TestRestartNetworkGoesOnAfterARefusedUnit(t *testing.T) {
	// Like systemd 262, this host refuses a whole command for one missing unit.
	const host = `
network_fault() { echo 'no address'; }
earlier_services() { printf '%s\n' dhcpcd.service network-addresses-eth0.service nginx.service; }
tell() { :; }
timeout() { case $* in *dhcpcd*) return 5 ;; *) shift 5; echo "$@" ;; esac; }
restart_network`
	restarted, err := exec.CommandContext(t.Context(), "sh", "-c", rescueFunctions+host).CombinedOutput()
	if want := "network-addresses-eth0.service\n"; err != nil || string(restarted) != want {
		t.Errorf("restarted %q (%v), want %q", restarted, err, want)
	}
}
