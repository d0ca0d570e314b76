package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// Every use of a nix-daemon that only forwards, on the host and on its build host.
func TestForwardingDaemon(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := copyWorld(t, rig.DefaultSuite(), rigworld.Target("big", 22))
	big := w.rig.Host("big")
	for _, h := range []*rig.Host{w.web1, big} {
		if err := h.Become(t.Context(), rig.Forwarding); err != nil {
			t.Fatal(err)
		}
		w.sh(t, h, "useradd -m -s /bin/bash nixer && cp -r /root/.ssh /home/nixer/ && chown -R nixer /home/nixer")
	}
	const fromBig = "--build-host nixer@big"
	push := func(t *testing.T, attribute, settings, flags, by string) {
		t.Helper()
		o := w.deploy(t, attribute, settings, "--goal push --copy-timeout 4m", flags)
		o.want(t, "web1", verdict.Staged)
		if c := o.copied(); c == nil || c.By != by || c.Tries != 1 || c.FromHere+c.FromBuildHost != c.Missing {
			t.Fatalf("counted %+v, want one try by %s:\n%s", c, by, o.Stdout)
		}
		w.sh(t, w.web1, "nix-store --verify-path $(nix-store -qR "+o.results["web1"].Toplevel+")")
	}

	t.Run("many paths to and from a build host", func(t *testing.T) { push(t, "many.0", "", fromBig, "build host") })
	runWeekly(t, "relayed", func(t *testing.T) { push(t, "many.1", "", fromBig+" --build-host-relay", "relay") })
	runWeekly(t, "from here, and repaired", func(t *testing.T) {
		push(t, "many.2", "", "", "direct")
		w.cutPower(t, "truncate -s 0 $(grep -l '^2 ' /nix/store/*-tiny)")
		w.repaired(t, w.deploy(t, "many.2", "", "--goal push --copy-timeout 4m"))
	})
	runWeekly(t, "nix copy", func(t *testing.T) {
		breakStream(t, w)
		w.deploy(t, "new.0", "", "--goal push").byNix(t, "failed to store")
	})
	t.Run("unsigned paths", func(t *testing.T) {
		nixer := settingsOf(map[string]any{"user": "nixer"})
		w.deploy(t, "new.1", nixer, "--goal push").want(t, "web1", verdict.CopyFailed, "error: cannot add path", "nixer is not in the host's trusted-users")

		t.Log("only the daemon knows that it takes them")
		meanwhile(t, w, w.web1, "systemctl set-environment NIX_CONFIG='require-sigs = false'; systemctl restart nix-daemon",
			"systemctl unset-environment NIX_CONFIG; systemctl restart nix-daemon")
		push(t, "new.1", nixer, "", "direct")
	})
	t.Run("patches", func(t *testing.T) {
		w.runVersionZero(t)
		w.pushPatches(t, "", "--copy-timeout 4m").patched(t, w)
	})
	runWeekly(t, "a build host that hangs", func(t *testing.T) {
		w.write(t, big, "/usr/bin/head.hangs", "#!/bin/sh\n[ \"$2\" != 8 ] || exec sleep 600\nexec head.real \"$@\"\n", 0o755)
		w.sh(t, big, "mv /usr/bin/head /usr/bin/head.real; mv /usr/bin/head.hangs /usr/bin/head")
		o := w.deploy(t, "new.2", "", "--goal push --copy-timeout 10m", fromBig)
		o.want(t, "web1", verdict.CopyFailed, "the build host", "big stopped sending")
	})
}
