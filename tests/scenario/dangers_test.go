package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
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
      system = label: ports: toplevels.mkToplevel { name = "web"; inherit label; units."firewall.service" = (` + standInFirewall + `) ports; };
      only = toplevel: { web = { inherit toplevel; deploy.refuseDangers = true; }; };
    in {
      first = system "26.05.20260610.a" [ 22 80 ];
      harmless = only (system "26.05.20260701.b" [ 22 ]);
      closed = only (system "26.05.20260701.b" [ 80 ]);
      older = only (system "26.05.20260501.c" [ 22 ]);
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
	deployer(verdict.ExitFailed, "deploy-ssh plan .#closed", closes, `--accept-danger\s+firewall`, "firewall-start")
	deployer(0, "deploy-ssh plan .#closed --refuse-dangers=false --json", `"dangers":\[\{"name":"firewall","kind":"lock-out"`)
	deployer(verdict.ExitFailed, "deploy-ssh apply .#closed --build-on-target", refused)
	deployer(verdict.ExitFailed, "deploy-ssh boot .#closed web --accept-danger older-nixpkgs", refused)
	deployer(0, "deploy-ssh apply .#closed --refuse-dangers=false --settle-time 0 2>&1", `(?s)web: DANGER: the firewall.*activating.*`+closes)

	// What a saved plan has accepted stays accepted.
	deployer(0, "deploy-ssh plan .#older --accept-danger older-nixpkgs --out /tmp/older.plan", "accepted danger  web: nixpkgs would be downgraded")
	deployer(0, "deploy-ssh apply --plan /tmp/older.plan --settle-time 0", "switched")
	deployer(0, "deploy-ssh rollback .#older --settle-time 0", "rolled back", closes)
}

const lastingDangersFlake = `{
  outputs = _:
    let
      system = state: fstab: (import ./toplevels { }).mkToplevel {
        name = "web";
        etc.fstab = fstab + "\n";
        units.${if state == "moved" then "srv-db.mount" else null} = {
          wantedBy = [ "multi-user.target" ];
          text = "[Mount]\nWhat=/persist\nWhere=/srv/db\nType=none\nOptions=bind\n";
        };
        units."app.service" = {
          wantedBy = [ "multi-user.target" ];
          text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nStateDirectory=${state}\nExecStart=/bin/ln -sfn $STATE_DIRECTORY /run/state\n";
        };
      };
    in {
      first = system "app" "";
      old.web.toplevel = system "app" "";
      hides.web.toplevel = system "moved" "";
      waits.web.toplevel = system "app" "LABEL=gone /srv/new ext4 defaults 0 2";
    };
}`

func TestDangersThatNoTimerUndoes(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, lastingDangersFlake)
	deployer, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	web(0, "mkdir -p /persist /srv/db && touch /srv/db/file /run/state/file")
	answering := func(keys string) string {
		return inTerminal("apply .#hides --settle-time 0", onScreen("Deploy anyway?")+"; printf '"+keys+"'")
	}

	for _, flags := range []string{"--yes", "--json", "--accept-danger missing-device", "| cat"} {
		deployer(0, inTerminal("boot .#waits web "+flags, ":")+" && ! grep 'Deploy anyway' /root/screen", "LABEL=gone")
		if flags == "--yes" {
			deployer(verdict.ExitDrift, "deploy-ssh status .#waits", "broken", "don't reboot: the boot would wait for LABEL=gone")
		}
		deployer(0, "deploy-ssh boot .#old web")
	}
	deployer(0, "deploy-ssh status .#old", "up to date")

	deployer(verdict.ExitFailed, answering(`n\r`), "Continuing in 60 s", "refused", "hidden-files,state-directory")
	deployer(verdict.ExitInterrupted, answering(`\003`), "interrupted")
	web(0, "test -e /srv/db/file && test -e /run/state/file")
	deployer(0, answering(`y\r`), "switched")
	web(0, "test ! -e /srv/db/file && test ! -e /run/state/file")
}
