package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// standInFirewall is a Nix function from a list of ports to a unit whose script is like NixOS's, but filters nothing.
const standInFirewall = `ports: {
  wantedBy = [ "multi-user.target" ];
  text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nX-ReloadIfChanged=true\nExecReload=/bin/true\nExecStart=/bin/sh ${builtins.toFile "firewall-start" ''
    #!/bin/sh
    ip46tables() { :; }
    ${builtins.concatStringsSep "\n" (map (port: "ip46tables -A nixos-fw -p tcp --dport ${toString port} -j nixos-fw-accept") ports)}
    ip46tables -A nixos-fw -j nixos-fw-log-refuse
    ip46tables -A INPUT -j nixos-fw
  ''}\n";
}`

const dangersFlake = `{
  outputs = _:
    let
      toplevels = import ./toplevels { };
      system = version: ports: toplevels.mkToplevel {
        name = "web";
        label = "ours";
        etc.os-release = "BUILD_ID=\"${version}\"\nID=nixos\n";
        units."firewall.service" = (` + standInFirewall + `) ports;
      };
      only = toplevel: { web = { inherit toplevel; deploy.settleTime = "0s"; }; };
    in {
      first = system "26.05.20260610.a" [ 22 80 ];
      harmless = only (system "26.05.20260701.b" [ 22 ]);
      closed = only (system "26.05.20260701.b" [ 80 ]);
      nodes = only (system (builtins.readFile ./release) [ 22 ]);
    };
}`

func TestDangers(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, dangersFlake)
	deployer := rigworld.Script(t, r.Deployer, rigworld.Flake)
	const closes = `DANGER  web: the firewall would no longer accept port 22`
	const refused = `web  refused \(host not changed\)  the firewall would no longer accept port 22`

	deployer(0, "deploy-ssh plan .#harmless --json | { ! grep -F dangers; }")
	if out := deployer(verdict.ExitFailed, "deploy-ssh plan .#closed", closes, "allowedTCPPorts", "firewall-start"); strings.Contains(out, "--accept-danger") {
		t.Errorf("the plan offers to lock us out:\n%s", out)
	}
	deployer(verdict.ExitFailed, "deploy-ssh apply .#closed --build-on-target", refused)
	deployer(verdict.ExitFailed, "deploy-ssh boot .#closed web --accept-danger older-nixpkgs", refused)

	t.Log("a fresh image may be newer than the flake, but a checkout must not be older than the host")
	deployer(0, "git init -q; git config user.name Ann; git config user.email ann@example.org")
	commit := func(release string) string {
		return "printf " + release + " >release; git add .; git commit -qm " + release + "; git tag " + release + "; "
	}
	deployer(0, commit("26.05.20260501.c")+"deploy-ssh apply", "switched", "nixpkgs would be downgraded")
	deployer(0, commit("26.05.20260701.b")+"deploy-ssh apply", "switched")
	deployer(verdict.ExitFailed, "git checkout -q HEAD~; deploy-ssh apply", "refused", "--accept-danger older-nixpkgs")
	deployer(0, "deploy-ssh plan --accept-danger older-nixpkgs --out /tmp/older.plan", "accepted danger  web: nixpkgs would be downgraded")
	deployer(0, "git checkout -q -; git revert --no-edit HEAD; deploy-ssh plan", "nixpkgs would be downgraded")

	t.Log("a saved plan remembers what it has accepted, and that it only warns")
	deployer(0, "deploy-ssh apply --plan /tmp/older.plan", "switched")
	deployer(0, "deploy-ssh plan .#closed --refuse-dangers=false --out /tmp/closed.plan --json", `"dangers":\[\{"name":"firewall","subject":"22","kind":"lock-out"`)
	deployer(0, "deploy-ssh apply --plan /tmp/closed.plan 2>&1", `(?s)web: DANGER: the firewall.*`+closes)
	deployer(0, "deploy-ssh apply .#harmless", "switched")
	deployer(0, "deploy-ssh rollback .#harmless", "rolled back", closes)
}

const lastingDangersFlake = `{
  outputs = _:
    let
      system = withPostgres "16";
      withPostgres = major: state: fstab: (import ./toplevels { }).mkToplevel {
        name = "web";
        etc.fstab = fstab + "\n";
        units.${if state == "moved" then "srv-db.mount" else null} = {
          wantedBy = [ "multi-user.target" ];
          text = "[Mount]\nWhat=/persist/srv/db\nWhere=/srv/db\nType=none\nOptions=bind\n";
        };
        units."postgresql.service".text = "[Service]\nEnvironment=PGDATA=/srv/pg/${major}\nExecStart=/bin/true\n";
        units."app.service" = {
          wantedBy = [ "multi-user.target" ];
          text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nStateDirectory=${state}\nExecStart=/bin/ln -sfn $STATE_DIRECTORY /run/state\n";
        };
      };
    in {
      first = system "app" "";
      old.web.toplevel = system "app" "";
      hides.web.toplevel = system "moved" "";
      drains.web = { toplevel = system "moved" ""; before = [ { name = "drain"; run = "touch /run/drained"; undo = "rm /run/drained"; } ]; };
      copies.web = { toplevel = system "moved" ""; before = [ { name = "copy"; run = "cp /srv/db/file /persist/srv/db; cp -a /var/lib/app /var/lib/moved"; } ]; };
      bumps.web.toplevel = withPostgres "17" "app" "";
      links.web.toplevel = (import ./toplevels { }).mkToplevel { name = "web"; tmpfiles = [ "L+ /srv/photos - - - - /persist/photos" ]; };
      waits.web.toplevel = system "app" "LABEL=gone /srv/new ext4 defaults 0 2";
    };
}`

func TestDangersThatNoTimerUndoes(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, lastingDangersFlake)
	deployer, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	web(0, "mkdir -p /persist/srv/db /srv/db && touch /srv/db/file /run/state/file")

	deployer(verdict.ExitFailed, "deploy-ssh boot .#waits web", "LABEL=gone", `--accept-danger\s+missing-device:/srv/new`)
	deployer(0, "deploy-ssh boot .#waits web --accept-danger missing-device:/srv/new")
	deployer(verdict.ExitBroken, "deploy-ssh status .#waits", "broken", "don't reboot: the boot would wait for LABEL=gone")
	deployer(0, "deploy-ssh boot .#old web")
	deployer(0, "deploy-ssh status .#old", "up to date")

	deployer(verdict.ExitFailed, inTerminal("apply .#hides", ":"), "refused", "hidden-files:/srv/db,state-directory:/var/lib/app")

	t.Log("the old PostgreSQL has run since an earlier bump left its folder")
	web(0, "mkdir -p /srv/pg/16/global /srv/pg/17/global; cd /srv/pg; touch 16/PG_VERSION 17/PG_VERSION 16/global/pg_control; touch -d yesterday 17/global/pg_control")
	deployer(verdict.ExitFailed, "deploy-ssh plan .#bumps", "outdated database in /srv/pg/17")
	web(0, "touch /srv/pg/17/global/pg_control")
	deployer(0, "deploy-ssh plan .#bumps")

	t.Log("a step may prepare the change, so the dangers are judged after it")
	deployer(0, "deploy-ssh plan .#drains", "! .*unless a step in `before` prevents it")
	deployer(verdict.ExitFailed, "deploy-ssh apply .#drains --json", `"verdict":"refused"`, `"state":"undone"`, "hidden-files:/srv/db,state-directory:/var/lib/app")
	web(0, "test ! -e /run/drained && test -e /srv/db/file && test -e /run/state/file")
	deployer(0, "deploy-ssh apply .#copies --settle-time 0", "switched")
	web(0, "mountpoint /srv/db && test -e /srv/db/file && test -e /run/state/file && test $(readlink /run/state) = /var/lib/moved")

	t.Log("a rollback doesn't return to an empty folder unasked")
	web(0, "mv /var/lib/app /var/lib/app.old")
	deployer(verdict.ExitFailed, "deploy-ssh rollback .#drains web", "refused", "rollback .*web --to .* --accept-danger state-directory:/var/lib/moved")
	web(0, "test ! -e /run/drained && test $(readlink /run/state) = /var/lib/moved")

	t.Log("the files of a mount don't stay when it goes, also if the system doesn't declare /")
	deployer(verdict.ExitFailed, "deploy-ssh plan .#links", `would\s+no\s+longer\s+be\s+mounted`)

	t.Log("a link may replace a folder once its files are at the target")
	web(0, "mkdir /srv/photos && touch /srv/photos/cat")
	const link = "deploy-ssh apply .#links --settle-time 0 --accept-danger unmount"
	deployer(verdict.ExitFailed, link, "refused", "by a link to /persist/photos")
	web(0, "cp -a /srv/photos /persist && touch -d yesterday /persist/photos/cat")
	deployer(verdict.ExitFailed, "deploy-ssh plan .#links --accept-danger unmount", `an\s+outdated\s+copy`)
	web(0, "mkdir -p /persist/photos && cp -a /srv/photos/. /persist/photos")
	deployer(0, link, "switched")
	web(0, "test -L /srv/photos && test -e /srv/photos/cat")
}

// No rule knows that this unit keeps sshd from starting at boot.
const lostInRebootFlake = `{
  outputs = _:
    let
      inherit (import ./toplevels { }) mkToplevel;
      toplevel = mkToplevel {
        name = "hangs";
        units."hang.service" = { wantedBy = [ "multi-user.target" ]; text = "[Unit]\nBefore=ssh.service\n[Service]\nType=oneshot\nExecStart=/bin/sleep infinity\n"; };
      };
    in {
      first = mkToplevel { name = "first"; };
      nodes = { web1 = { inherit toplevel; }; web2 = { inherit toplevel; }; };
    };
}`

func TestLostHostStopsReboots(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22), rigworld.Target("web2", 22)}}, lostInRebootFlake)
	deployer, web2 := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web2"), "/")
	const apply, spared = "! deploy-ssh apply --reboot --reboot-timeout 10s --connect-timeout 3s", "reboots have stopped because web1 did not come back"

	deployer(0, apply, `web1 +unknown`, spared)
	deployer(0, apply+" --retry-failed", `web1 +unreachable`, spared)
	web2(0, "readlink -f /run/booted-system /run/current-system /nix/var/nix/profiles/system | { ! grep hangs; }")
}
