package scenario_test

import (
	_ "embed"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

//go:embed testdata/profiles.nix
var profilesFlake string

// profileVersions has the files that the flake reads.
const profileVersions = "for file in home app darwin; do printf one >$file; done; printf first >system; : >steps"

// inBackground starts a deploy, whose process, output and exit code go to files.
func inBackground(arguments string) string {
	return "rm -f /root/run.*; setsid sh -c 'deploy-ssh apply " + arguments + " & echo $! >/root/run.pid; wait $!; echo $? >/root/run.code' >/root/run.log 2>&1 </dev/null &"
}

const afterBackground = "await '[ -s /root/run.code ]'; cat /root/run.log; exit $(cat /root/run.code)"

// A user without root has home-manager and a profile of her own on a host that is no NixOS.
func TestProfilesWithoutRoot(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r := rigworld.StartDeployer(t, rig.Config{Targets: []rig.Target{{Name: "debian"}}}, profilesFlake)
	if err := r.Host("debian").PoseAsDebian(t.Context(), false); err != nil {
		t.Fatal(err)
	}
	run, host := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("debian"), "/home/alice")
	const (
		apply    = "deploy-ssh apply --on debian"
		profiles = ".local/state/nix/profiles/"
		state    = "cat greeting; echo; readlink " + profiles + "home-manager " + profiles + "app"
		// Her sessions of sshd, which the activation must outlive.
		cut = "pkill -u alice sshd"
	)
	run(0, profileVersions+"; printf old-one >home; deploy-ssh plan --on debian", `home \(home-manager of alice\) is not installed`, `activate\s+profiles`)
	run(5, "deploy-ssh status --on debian", "debian +outdated")
	run(0, apply, `debian +switched`, `debian.home +switched +none → 1`, `debian.app +switched +none → 1 +checked only link and exit status`)
	host(0, state+"; cat activations", "^old-one\nhome-manager-1-link\napp-1-link\nold-one\napp-one\napp-one\n$")
	run(0, apply+"; deploy-ssh status --on debian", `debian +unchanged`, `debian.app +unchanged +1 +checked only link\n`, "debian +up to date")

	t.Log("a file in home-manager's way stops the later profile, with both drivers")
	host(0, "rm greeting; echo mine >greeting")
	run(1, "printf old-two >home; printf two >app; "+apply, `debian +activation-failed`, "is in the way", `same\s+generation`, `debian.app +not-started`)
	run(1, "printf two >home; "+apply, `debian +activation-failed`, `rollback\s+to\s+generation\s+1\s+failed`)
	host(0, state+"; ls "+profiles+"; rm greeting", "^mine\n\nhome-manager-1-link\napp-1-link\napp\napp-1-link\nhome-manager\nhome-manager-1-link\n$")
	run(7, "deploy-ssh status --on debian", "debian +broken")
	run(0, "deploy-ssh apply --on debian.home --json", `"name":"home","kind":"home-manager","verdict":"switched","proved":"link and running generation"`)
	host(0, state, "^two\nhome-manager-2-link\napp-1-link\n$")

	t.Log("failures put the profile back")
	run(1, "printf fails >app; "+apply, `debian +rolled back`, "exit status 3", "it does not work", `debian.home +unchanged`, `debian.app +rolled back`)
	run(1, "printf one >app; printf hangs >home; "+apply+" --switch-timeout 10s", `debian +rolled back`, `longer\s+than\s+--switch-timeout`)
	host(0, `await '! kill -0 $(cat sleeper)'; ls of-*`, "^of-two\n$")
	run(1, "printf locks >home; "+apply, `debian +rolled back`, `after the profile home`)
	host(0, state, "^two\nhome-manager-2-link\napp-1-link\n$")
	run(1, "printf lies >home; "+apply, `debian +activation-failed`, `exited\s+successfully,\s+but\s+the\s+active\s+generation`)
	if !tooltest.IsWeekly(t) {
		return
	}

	t.Log("an activation outlives its connection and its deployer")
	run(0, "printf slow-one >home; "+inBackground("--on debian -v"))
	host(0, "await '[ -e waiting ]'; "+cut+"; touch go")
	run(0, afterBackground, `debian +switched`, "went on", `lost\s+the\s+connection`)
	run(0, "printf slow-two >home; "+inBackground("--on debian"))
	host(0, "await '[ -e waiting ]'")
	run(5, "kill -KILL $(cat /root/run.pid); deploy-ssh status --on debian", "debian +deploying")
	run(1, "printf three >home; "+apply+" --lock-attempts 1", `debian +locked`)
	run(0, "printf slow-two >home; "+inBackground("--on debian")+" await 'grep -q following /root/run.log'")
	host(0, "touch go")
	run(0, afterBackground, `debian +switched`)
	host(0, "grep -c slow-two activations", "^1\n$")

	t.Log("one that is killed on the host proves nothing, although the link has moved")
	run(0, "printf slow >app; "+inBackground("--on debian.app"))
	host(0, "await '[ -e waiting ]'; kill -KILL $(cut -d ' ' -f 2 $(ls -t "+profiles+".deploy-ssh/app/*.run | head -n 1)) $(cat waiting); rm waiting")
	run(1, afterBackground, `debian +activation-failed`, `was\s+cut\s+off`)
	run(7, "deploy-ssh status --on debian", "debian +broken")

	t.Log("a rollback takes one profile")
	run(1, "deploy-ssh rollback --on debian", `debian +refused`, `several\s+profiles`, `debian.home`)
	run(0, "deploy-ssh rollback --on debian.app; deploy-ssh rollback --on debian.home --to 1", `debian.app +rolled back +2 → 1`, `debian.home +rolled back`)
	host(0, "cat greeting", "^old-one$")
	run(1, "deploy-ssh rollback --on debian.app", `no\s+earlier\s+generation`)
	run(0, "deploy-ssh generations --on debian", "debian, profile home:", "home-manager-gen.* runs\n", `(?s)profile app:.*\n1 .* current\n2 `)

	t.Log("steps stand around all profiles")
	run(1, "printf on >steps; printf one >app; printf fails >home; "+apply, `debian +rolled back`, `undone: "drain"`)
	host(0, "test ! -e drained; touch sick")
	run(1, "printf back >steps; printf four >home; printf four >app; "+apply, `debian +rolled back`, `debian.home +rolled back`, `debian.app +rolled back`)
	host(0, "test ! -e drained; cat greeting", "^old-one$")
	run(1, "printf on >steps; "+apply, `debian +after-failed`, `rollback (--on )?debian.app --to 1`)
	run(1, apply, `debian +after-failed`)
	run(1, "printf back >steps; "+apply, `debian +rolled back`, `debian.app +rolled back +\d+ → 1`)
	host(0, "test -e drained; rm sick; cat greeting", "^old-one$")
	run(0, apply+"; "+apply, `(?s)debian +switched.*debian +unchanged`)
	host(0, "test ! -e drained")

	t.Log("a new script is a change, and an old generation comes back with its own")
	run(0, ": >steps; sed -i 's|; ./start|; echo edited|' flake.nix; "+apply, `debian.app +switched`, `\| edited`)
	run(1, "printf five >app; sed -i 's|; echo edited|; false|' flake.nix; "+apply, `debian.app +rolled back`, `\| edited`)
}

// A NixOS host has a profile before its system, and another user's after it.
func TestProfilesBesideASystem(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, profilesFlake)
	run, host := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/root")
	const apply = "deploy-ssh apply --on web"

	run(1, profileVersions+"; printf second >system; "+apply, `web +refused +1 → 2`, `web.app +switched`, `no\s+user\s+alice`, "host changed", `A\s+reboot\s+starts\s+the\s+new\s+system`)
	host(0, "useradd --create-home alice; systemd-run --quiet --unit nix-daemon nix-daemon; await '[ -S /nix/var/nix/daemon-socket/socket ]'")
	run(0, apply+" --goal test", `web +unchanged`, `only\s+the\s+goal\s+switch`)
	run(0, "deploy-ssh plan --on web --out /root/plan; deploy-ssh apply --plan /root/plan", `web +switched +2 `, `web.app +unchanged`, `web.home +switched +none → 1`)
	host(0, "stat -c %U /home/alice/greeting; readlink /nix/var/nix/profiles/per-user/root/app; ls -d /run/deploy-ssh/*/boot.sh | wc -l", "^alice\napp-1-link\n1\n$")

	run(0, "printf two >home; deploy-ssh plan -v --on web --out /root/plan; printf three >home; deploy-ssh apply --on web.home", `is outdated \(generation 1\)`, `1 of 1 paths`)
	run(1, "deploy-ssh apply --plan /root/plan", `web +stale`, `its\s+profile\s+home\s+leads\s+to`)
	run(1, "printf third >system; printf fails >app; "+apply, `web +rolled back +2 `, `web.home +unchanged`)
	run(0, "deploy-ssh rollback --on web", `web +rolled back +2 → 1`, `only\s+the\s+system\s+is\s+rolled\s+back`)
	host(0, "cat /home/alice/greeting", "^three$")

	t.Log("a rollback without names takes back only the profile that the last run has changed")
	run(0, "printf four >home; deploy-ssh apply --on web.home; XDG_STATE_HOME=$(mktemp -d) deploy-ssh rollback --on 'w*'", `web.home +rolled back`)
	host(0, "cat /home/alice/greeting; readlink /nix/var/nix/profiles/system", "^three\\s*system-1-link")
	run(0, "printf three >home")

	t.Log("a profile alone leaves the steps of the system's deploy open")
	host(0, "touch sick")
	run(1, "printf on >steps; printf one >app; "+apply, `web +after-failed`)
	host(0, "rm sick")
	run(1, "deploy-ssh apply --on web.home; : >steps", `web +refused`, `left\s+unfinished\s+steps`)
	host(0, "test -e drained")

	t.Log("a profile's stamp keeps another node off the machine")
	run(1, "sed -i 's/debian = steps .. { ssh.user = \"alice\";/debian = { host = \"web\";/' flake.nix; deploy-ssh apply --on debian.app", `debian +wrong-host`, `host\s+of\s+node\s+web`)
}

// nix-darwin's protocol, on a host without systemd, /proc and GNU's tools.
func TestProfilesOnAMac(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r := rigworld.StartDeployer(t, rig.Config{Targets: []rig.Target{{Name: "mac"}}}, profilesFlake)
	if err := r.Host("mac").PoseAsMac(t.Context()); err != nil {
		t.Fatal(err)
	}
	run, host := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("mac"), "/root")
	const apply = "deploy-ssh apply --on mac"

	run(0, profileVersions+"; printf old >darwin; deploy-ssh plan --on mac; "+apply, `mac.system +switched +none → 1`, "activating old as root")
	run(0, "printf slow >darwin; "+inBackground("--on mac -v"))
	host(0, "await '[ -e waiting ]'; pkill -u alice sshd; touch go")
	run(0, afterBackground, `mac.system +switched +1 → 2`, `lost\s+the\s+connection`)
	host(0, "cat "+rig.MacRoot+"/private/tmp/activate-user; touch go", "^alice\n$")
	run(1, "printf hangs >darwin; "+apply+" --switch-timeout 10s", `mac +rolled back`, `longer\s+than\s+--switch-timeout`)
	host(0, `await '! kill -0 $(cat sleeper)'`)

	t.Log("a rollback removes the launchd jobs of the failed generation, unless that never got as far as installing them")
	const daemons = rig.MacRoot + "/private/tmp/daemons"
	host(0, "ls "+daemons+"; touch go "+daemons+"/early", "^slow\n$")
	run(1, "printf early >darwin; "+apply, `mac +rolled back`)
	host(0, "ls "+daemons, "^early\nslow\n$")

	run(0, "printf slow >darwin; deploy-ssh status --on mac; "+apply, "mac +up to date", "mac +unchanged")
	run(0, "deploy-ssh rollback --on mac", `already\s+returned`) // from the failed deploy above
	run(0, "deploy-ssh rollback --on mac; deploy-ssh generations --on mac", `mac.system +rolled back +2 → 1`, `\n1 .* runs\n2 `)

	run(1, "sed -i 's/mac = { ssh/other = { host = \"mac\"; ssh/' flake.nix; deploy-ssh rollback --on other --to 2", `other +wrong-host`)
	run(0, "sed -i 's/other = { host = \"mac\";/mac = {/' flake.nix")
	run(1, "sed -i '/Port=2222/{s/2222/22/;s/alice/root/;s/elevate = .sudo.;//;}' flake.nix; "+apply, `mac +refused`, `host\s+is\s+not\s+a\s+Mac`)
}
