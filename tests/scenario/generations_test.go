package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/toplevels"
)

// One host goes through specialisations, the removal of generations and a new boot loader.
func TestGenerations(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w, r := faultsWorld(t)
	const (
		state = `for s in /run/current-system "$(` + toplevels.BootLoader + `)"; do readlink -f "$s" | sed 's/.*test-//'; done
ls /nix/var/nix/profiles | tr -cd 0-9; echo; grep -o 'Configuration [0-9]*' /boot/grub/grub.cfg | sort -u | tr -cd 0-9`
		// Generations 2 to 4 are the first system again.
		more = `cd /nix/var/nix/profiles; for n in 2 3 4; do cp -P system-1-link system-$n-link; done; ln -sfn system-4-link system`
		// The second link can't be renamed, when the first one has been.
		obstacle = "/nix/var/nix/profiles/deploy-ssh-removed-2"
	)
	for _, tt := range []struct {
		before, args string
		code         int
		says         string
		// state is what the host runs and boots, the numbers in the folder of profiles, and those in the boot menu.
		state string
	}{
		{more, "apply --build-on-target --specialisation rescu", 1, `did you mean "rescue"`, "first first 1234"},
		{"", "plan --specialisation rescue --keep-generations 3 --out /tmp/plan", 0, "would remove generations 1-2", "first first 1234"},
		{"", "apply --plan /tmp/plan --settle-time 0", 0, "removed generations 1-2", "rescue grub-specs 345 345"},
		{"", "apply", 0, "unchanged", "rescue grub-specs 345 345"},
		{"", "status", 0, `runs the specialisation "rescue"`, ""},
		{"", "status --no-specialisation", 5, "should run the base", ""},
		{"cd /nix/var/nix/profiles; for n in 1 2; do cp -P system-3-link system-$n-link; done; mkdir " + obstacle,
			"apply --keep-generations 3", 0, "could not remove generations 1-2", "rescue grub-specs 212345 12345"},
		{"rmdir " + obstacle, "apply --install-bootloader", 0, "installing the loader itself", "rescue grub-specs 12345 12345"},
		{"", "rollback --goal test --settle-time 0", 0, "gets its base system", "first grub-specs 12345 12345"},
	} {
		if _, err := r.Host("web1").Sh(t.Context(), tt.before); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(tt.args, "--plan") {
			tt.args += " .#grubSpecs"
		}
		out, err := w.Deployer.Run(t.Context(), "cd "+w.Flake+" && DEPLOY_SSH_CONFIG="+w.ClientConfig+" "+w.Program+" "+tt.args)
		if err != nil || out.Code != tt.code || !strings.Contains(out.Stdout+out.Stderr, tt.says) {
			t.Fatalf("%s: %v, exit code %d; want %d and %q\n%s%s", tt.args, err, out.Code, tt.code, tt.says, out.Stderr, out.Stdout)
		}
		if tt.state == "" {
			continue
		}
		got, err := r.Host("web1").Sh(t.Context(), state)
		if got = strings.Join(strings.Fields(got), " "); err != nil || got != tt.state {
			t.Fatalf("%s: the host has %q (%v), want %q", tt.args, got, err, tt.state)
		}
	}
}
