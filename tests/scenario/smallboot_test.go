package scenario_test

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
	"github.com/deploy-ssh/deploy-ssh/tests/toplevels"
)

func TestSmallBootPartition(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, wayOutFlake)
	w := &wayOut{planner{r: r}, r.Host("web")}
	system := func(version int, loader string, limit int) string {
		return fmt.Sprintf(`label = "v%d"; initrd = "%[1]d"; initrdMiB = 2; loader = %q; configurationLimit = %d;`, version, loader, limit)
	}
	runsAndBoots := func(labels string) {
		t.Helper()
		has(t, w.sh(t, w.web, "cat /run/current-system/nixos-version $("+toplevels.BootLoader+")/nixos-version"), labels)
	}

	t.Log("the limit makes the room, and a rollback goes beyond it")
	w.sh(t, w.web, "mount -t tmpfs -o size=3m boot /boot")
	w.begin(t, system(2, "systemd-boot", 1), "")
	w.begin(t, system(3, "systemd-boot", 1), "")
	w.begin(t, system(4, "systemd-boot", 1), "")
	has(t, w.call(t, "rollback .#map --json", 0).Stdout, "becomes generation 5")
	runsAndBoots("v3v3")

	t.Log("a rollback on a full partition leaves the menu whole, and finishes once there is room")
	w.sh(t, w.web, "touch /boot/loader/loader.tmp; ! cat /dev/zero >/boot/fill")
	has(t, w.ends(t, "rollback .#map", verdict.Unfinalized).Reason.Whole(), "/boot is full", "left the boot menu as it is")
	runsAndBoots("v2v3")
	w.sh(t, w.web, "rm /boot/fill")
	w.call(t, "rollback .#map", 0)
	runsAndBoots("v2v2")
	if tooltest.IsWeekly(t) {
		t.Log("a system that was pushed is checked too")
		w.wants(t, system(5, "systemd-boot", 2), "")
		w.call(t, "apply .#map --goal push", 0)
		w.ends(t, "apply .#map", verdict.CopyFailed)
		runsAndBoots("v2v2")

		t.Log("gc makes room with GRUB, although a generation's link dangles")
		w.sh(t, w.web, "rm -r /boot/*; mount -o remount,size=9m /boot")
		has(t, w.begin(t, system(6, "grub", 3), ""), "system-7-link")
		w.sh(t, w.web, "ln -sfn /nix/store/00000000000000000000000000000000-gone /nix/var/nix/profiles/system-4-link; ! cat /dev/zero >/boot/fill")
		has(t, w.call(t, "diff .#map web --from 4 --json", verdict.ExitFailed).Stdout, "no longer in the host's store")
		w.call(t, "gc .#map web --keep-generations 1 --dry-run", 0)
		has(t, w.call(t, "gc .#map web --keep-generations 1", 0).Stdout, "generations 2-5")
		runsAndBoots("v6v6")

		t.Log("gc removes the entries that nix.gc has left")
		w.sh(t, w.web, "nix-env -p /nix/var/nix/profiles/system --delete-generations old")
		has(t, w.call(t, "gc .#map web", 0).Stdout, "old boot entries")
		w.sh(t, w.web, "! grep v2/init /boot/grub/grub.cfg")
		runsAndBoots("v6v6")
	}

	t.Log("with lanzaboote, gc makes room for the entry that has failed")
	w.sh(t, w.web, "rm -r /boot/*; mount -o remount,size=7m /boot; nix-env -p /nix/var/nix/profiles/system --delete-generations old")
	w.begin(t, system(7, "lanzaboote", 0), "")
	w.begin(t, system(8, "lanzaboote", 0), "")
	w.wants(t, system(9, "lanzaboote", 0), "")
	has(t, w.ends(t, "apply .#map", verdict.Unfinalized).Next, "deploy-ssh gc")
	w.call(t, "gc .#map web --keep-generations 1", 0)
	runsAndBoots("v9v8")
	w.ends(t, "apply .#map", verdict.Switched)
	w.ends(t, "apply .#map", verdict.Unchanged)

	t.Log("it starts the newest generation, so a rollback makes one")
	has(t, w.call(t, "rollback .#map --json", 0).Stdout, "may start only the newest")
	runsAndBoots("v8v8")
}
