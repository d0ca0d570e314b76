package scenario_test

import "testing"

// copyWithCaseHack copies in each way from a store that has renamed files whose names differ only in case, as Nix does on a Mac.
func copyWithCaseHack(t *testing.T, w *identities) {
	d := w.rig.Deployer
	w.program(t, "", "plan .#version.1")
	w.program(t, "", "plan .#version.tiny")
	// unpackAnew has Nix unpack the packages again after a change of its settings, as if they came from a builder.
	unpackAnew := func(change string) string {
		return `set -e; packages=$(dirname /nix/store/*/e2); mkdir -p /root/nars
for p in $packages; do nix-store --dump $p >/root/nars/${p##*/}; done
` + change + `
for p in $packages; do rm -rf $p; nix-store --restore $p </root/nars/${p##*/}; done
nix-store --verify-path $packages`
	}
	meanwhile(t, w, d, unpackAnew("echo 'use-case-hack = true' >>/etc/nix/nix.conf"), unpackAnew("sed -i /use-case-hack/d /etc/nix/nix.conf"))
	w.sh(t, d, "for p in big-1.0 big-1.1 tiny-1.0; do ls /nix/store/*-$p/e~nix~case~hack~1/eterm~nix~case~hack~1 || exit; done")

	for _, tt := range []struct{ name, attribute, delta string }{
		{"a short stream", "version.tiny", "never"},
		{"whole", "version.1", "never"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			defer w.forgetPushed(t)
			o := w.deploy(t, tt.attribute, "", "--goal push --delta", tt.delta)
			if c := o.copied(); o.Code != 0 || c == nil || c.By != "direct" {
				t.Fatalf("exit code %d, copied %+v: %+v\n%s", o.Code, c, o.results, o.Stderr)
			}
			w.sh(t, w.web1, "nix-store --verify-path $(nix-store -qR "+o.results["web1"].Toplevel+") && ! ls -R /nix/store/*-1.? | grep case~hack")
		})
	}
	t.Run("as patches", func(t *testing.T) { w.pushPatches(t, "").patched(t, w) })
}
