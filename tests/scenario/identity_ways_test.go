package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// One node is deployed from afar, past a stranger at its first address, and then on its own host.
func otherWays(t *testing.T, w *identities) {
	d := w.rig.Deployer
	w.write(t, d, "/root/.ssh/config", "StrictHostKeyChecking yes\nHost web1\n Port 2201\nHost web2\n Port 2202\n", 0o600)
	w.deploy(t, "web1", "", "--host-key-check accept-new").want(t, "web1", verdict.Unchanged)
	w.sh(t, d, "sed -i 1d /root/.ssh/config")

	first, since := strings.TrimSpace(w.sh(t, w.web1, "readlink -f /run/current-system")), w.now(t, w.web2)
	o := w.deploy(t, "roaming", "", "-vv --host-key-check strict")
	o.want(t, "web1", verdict.Switched)
	o.noted(t, "web1", "reached at web1: web2 ")
	if n := w.authRequests(t, w.web2, since); n != 0 {
		t.Errorf("the stranger saw %d login requests", n)
	}
	if !strings.Contains(o.Stderr, "ssh web1 | debug1: ") || !strings.Contains(o.Stderr, "sh | # trying a test login") {
		t.Errorf("-vv showed:\n%s", o.Stderr)
	}

	program, err := d.ReadFile(t.Context(), strings.TrimSpace(w.sh(t, d, "command -v "+rigworld.Program)))
	if err != nil {
		t.Fatal(err)
	}
	w.write(t, w.web1, "/root/own/deploy-ssh", string(program), 0o755)
	w.write(t, w.web1, "/root/own/map/flake.nix", `{ outputs = _: { nodes = [
		{ name = "web1"; local = true; ssh.key = "/missing"; toplevel = "`+first+`"; } ]; }; }`, 0o644)
	// The terminal hangs up during the switch.
	o = outcome{}
	o.Stdout = w.sh(t, w.web1, `cd /root/own/map; rm -rf /run/deploy-ssh/*-*
		../deploy-ssh apply --json --settle-time 0s --require-pins >../out & pid=$!
		await 'grep -q "closes the terminal" ../out' >/dev/null; kill -HUP $pid; wait $pid
		cat ../out; rm -r /root/own; ! ls /run/deploy-ssh/*/back.sh >&2`)
	o.read(t).want(t, "web1", verdict.Switched)
}
