package rig_test

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

func TestOtherHosts(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, ctx := rig.Start(t, rig.Config{Targets: []rig.Target{{Name: "mac"}, {Name: "single"}}}), t.Context()
	if err := r.Host("mac").PoseAsMac(ctx); err != nil {
		t.Fatal(err)
	}
	if err := r.Host("single").PoseAsDebian(ctx, true); err != nil {
		t.Fatal(err)
	}
	mac := fmt.Sprintf("-p %d alice@mac", rig.MacPort)
	const add = "echo $$ >it && nix-store --check-validity $(nix-store --add it) && echo added"
	for _, c := range []struct{ login, script, want string }{
		{mac, "uname -sm; pwd; sudo -n id -gn; ls /", "Darwin arm64\n/Users/alice\nwheel\nUsers\nbin\ndev\netc\nlib\nlib64\nnix\nprivate\nroot\nsbin\ntmp\nusr\nvar\n"},
		{mac, "command -v timeout flock setsid getent sha256sum systemctl nix; stat -c %s / || readlink -e / || ln -st /tmp x || echo refused", "refused\n"},
		{mac, "printf abc | { head -c 1; cat; }", "a"},
		{mac, "PATH=$PATH:/nix/var/nix/profiles/default/bin; " + add + "; sudo -n sh -c \"cd /tmp; nix-store --add /Users\" >/dev/null", "added\n"},
		{"alice@single", "command -v nix-store; PATH=$PATH:~/.nix-profile/bin; " + add, "added\n"},
	} {
		got, err := r.Deployer.Sh(ctx, "LC_ALL=C ssh -o StrictHostKeyChecking=accept-new "+c.login+" 'export LC_ALL=C; "+c.script+"'")
		if err != nil || got != c.want {
			t.Errorf("%s: printed %q, want %q (%v)", c.script, got, c.want, err)
		}
	}
}
