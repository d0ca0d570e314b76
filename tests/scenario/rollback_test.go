package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// `.#NAME` in rollbackFlake is a map for the host web.
const rollbackFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      node = name: system: more: [ ({ name = "web"; host = "web"; deploy.settleTime = "0s"; toplevel = mkToplevel ({ inherit name; } // system); } // more) ];
      plain = name: { inherit name; value = node name { } { }; };
      app = version: derivation { name = "app-${version}"; system = "x86_64-linux"; builder = "/bin/sh"; args = [ "-c" "echo ${version} >$out" ]; };
      withApp = version: { name = "app-${version}"; value = [ { name = "web"; host = "web"; profiles.app.package = app version; } ]; };
    in builtins.listToAttrs (map plain [ "good" "bad" "fix" "staged" "unbootable" "v1" "v2" "foreign" ] ++ map withApp [ "good" "bad" "fix" ]) // {
      first = mkToplevel { name = "first"; };
      stuck = node "stuck" { etc.motd = "new"; faults.activateSeconds = 600; } { };
      feature = node "feature" { etc.feature = "on"; } { after = [ { name = "has feature"; check.run = "test -e /etc/feature"; autoRollback = true; } ]; };
      failing = node "failing" { faults.unit = "fails"; } { };
      sick = node "sick" { } { after = [ { name = "is healthy"; check.run = "false"; } ]; };
      guarded = node "guarded" { } { before = [ { name = "is backed up"; check.run = "test -e /run/backup"; } ]; };
    };
}`

// Where a plain rollback goes after the things that happen to a host in a bad week.
func TestRollbackHistories(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, rollbackFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	runsAndBoots := func(name string) {
		t.Helper()
		web(0, "readlink -f /run/current-system /nix/var/nix/profiles/system; "+scenario.BootEntry, `^(\S+-`+name+`\s*){3}$`)
	}
	const rollback = "deploy-ssh rollback .#good"

	t.Log("a system that was rolled back from is skipped")
	run(0, "deploy-ssh apply .#good; deploy-ssh apply .#bad; "+rollback+"; deploy-ssh apply .#fix")
	run(0, "deploy-ssh generations .#good", `\n2 .* \(rollback target\)\n3 .* rolled back from\n4 .* runs and boots\n`)
	run(0, rollback, `skips\s+generation\s+3,\s+which\s+was\s+rolled\s+back\s+from`)
	runsAndBoots("good")

	t.Log("--to goes there anyway, and that holds nothing against the system that it leaves")
	run(0, rollback+" --to 3", `warning:\s+generation\s+3\s+was\s+rolled\s+back\s+from`)
	run(0, rollback)
	runsAndBoots("good")

	t.Log("a staged system is never activated")
	run(0, "deploy-ssh boot .#staged web; deploy-ssh generations .#good", `\n2 .* runs \(rollback target\)\n`, `\n5 .* boots, never ran\n`)
	activated := web(0, "stat -c %z /run/current-system")
	run(0, rollback, `keeps\s+the\s+running\s+system\s+and\s+makes\s+it\s+the\s+boot\s+default\s+again`)
	runsAndBoots("good")
	if again := web(0, "stat -c %z /run/current-system"); again != activated {
		t.Error("the running system was activated again")
	}

	t.Log("the generation from the boot menu becomes the default")
	run(0, "deploy-ssh apply .#unbootable")
	web(0, `cp /boot/loader/loader.conf /root/loader.conf
		entry=$(grep -l -e '-good/init' /boot/loader/entries/*); echo "default ${entry##*/}" >/boot/loader/loader.conf`)
	if err := r.Host("web").Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	web(0, "systemctl is-system-running --wait || :; cp /root/loader.conf /boot/loader/loader.conf; readlink /run/booted-system", "-good\n")
	run(7, "deploy-ssh status .#good --no-eval", `web +broken`, `booted\s+an\s+older\s+system`, `rollback .*--to 2`)
	run(0, rollback, `keeps\s+the\s+running\s+system`)
	runsAndBoots("good")

	t.Log("an activation that stops before it moves /run/current-system is repaired")
	run(1, "deploy-ssh apply .#stuck --switch-timeout 20s", "timed-out", `roll back +deploy-ssh rollback .*--to 2`)
	web(0, "cat /etc/motd; readlink /run/current-system", `^new.*-good\n`)
	run(0, rollback, `restores\s+that\s+generation`)
	runsAndBoots("good")
	web(0, "! grep -s new /etc/motd")

	t.Log("a health check that only the new system passes doesn't bring that system back")
	run(0, "deploy-ssh apply .#feature")
	run(1, "deploy-ssh rollback .#feature", `after-failed`, `"has\s+feature"`, `rollback\s+is\s+done`)
	runsAndBoots("good")
	run(0, "deploy-ssh apply .#good; deploy-ssh status .#good")

	t.Log("a system that fails its health check after a reboot is skipped later")
	run(4, "deploy-ssh apply .#sick --reboot", "degraded")
	run(0, "deploy-ssh apply .#fix; "+rollback, `failed\s+when\s+it\s+was\s+deployed`)
	runsAndBoots("good")

	t.Log("a requirement that blocks the rollback comes with a way around it")
	run(0, "deploy-ssh apply .#v1")
	run(1, "deploy-ssh rollback .#guarded", "unmet", `rollback .*--no-steps`)

	t.Log("the generations of other tools count, and the result says that it guesses")
	run(0, "deploy-ssh apply .#foreign --goal push")
	web(0, "nix-env -p /nix/var/nix/profiles/system --set /nix/store/*-nixos-system-foreign-*-foreign; /nix/var/nix/profiles/system/bin/switch-to-configuration switch")
	run(0, rollback, `chosen\s+by\s+its\s+number`)
	runsAndBoots("v1")

	t.Log("keepGenerations keeps the target, and a refusal lists what is left")
	run(0, "deploy-ssh apply .#v2 --keep-generations 1; "+rollback)
	runsAndBoots("v1")
	web(0, `cd /nix/var/nix/profiles; for link in system-*-link; do case $(readlink "$link") in *-v1 | *-v2) ;; *) rm "$link" ;; esac; done`)
	run(1, rollback, `no\s+earlier\s+generation`, `was\s+rolled\s+back\s+from`, `choose +deploy-ssh rollback .*--to \d+`)

	t.Log("if the units of a rollback's target fail, status points further back")
	run(0, "deploy-ssh apply .#good; deploy-ssh apply .#failing --accept-degraded; deploy-ssh apply .#fix")
	run(4, rollback, "degraded")
	run(0, `eval "$(deploy-ssh status .#good | sed -n 's/^ *roll back  *//p')"`)
	runsAndBoots("good")

	t.Log("another profile follows the same rules")
	const rollbackApp = "deploy-ssh rollback .#app-good"
	run(0, "deploy-ssh apply .#app-good; deploy-ssh apply .#app-bad; "+rollbackApp+"; deploy-ssh apply .#app-fix; "+rollbackApp, `skips\s+generation\s+2`)
	web(0, "cat /nix/var/nix/profiles/per-user/root/app", "^good\n")
}
