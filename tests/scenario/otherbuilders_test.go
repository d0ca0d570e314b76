package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const otherBuildersFlake = `{
  nixConfig = { extra-substituters = [ "file:///srv/cache?trusted=1" ]; cores = 77; };
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      arm = import ./toplevels { system = "aarch64-linux"; };
      system = name: toplevels.mkToplevel { inherit name; };
      # Only the deployer can build this.
      cached = name: derivation { inherit name; system = "x86_64-linux"; builder = "/bin/sh"; args = [ "-c" "test -e /root/fleet && echo >$out" ]; };
      needing = name: toplevels.mkToplevel { inherit name; etc.needed = "${cached name}"; };
      machine = name: {
        options = { };
        config.system.build.toplevel = system "clan-${name}";
        config.clan.core = { networking = { targetHost = null; buildHost = null; }; vars.settings.secretStore = "sops"; };
      };
    in {
      first = system "first";
      cached = builtins.mapAttrs (name: _: cached name) { a = 0; b = 0; c = 0; };
      a.web1.toplevel = needing "a";
      b.web1.toplevel = needing "b";
      c.web1.toplevel = needing "c";
      board.web1.toplevel = arm.mkToplevel { name = "board"; };
      collected = {
        order = [ "web1" "db" ];
        defaults.deploy.buildOnTarget = true;
        web1 = { toplevel = system "collects"; after = [ { name = "collect"; on = "deployer"; run = "nix-store --gc"; } ]; };
        db.toplevel = system "waits";
      };
      secretive = {
        defaults.deploy = { buildOnTarget = true; remoteEval = true; };
        web1.toplevel = system "secretive";
        db = { toplevel = system "db"; secrets.token.file = "token"; };
      };
      clan = {
        clanInternals = { };
        inventory.machines = { web1.deploy = { targetHost = "web1"; buildHost = builtins.readFile ./address; }; db.deploy.targetHost = "db"; };
        nixosConfigurations = { web1 = machine "web1"; db = machine "db"; };
      };
    };
}`

// TestOtherBuilders has hosts and build hosts build, and checks what they get from the deployer for that.
func TestOtherBuilders(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22), rigworld.Target("db", 22)}}, otherBuildersFlake)
	sh := rigworld.Script(t, r.Deployer, rigworld.Flake)
	web1, db := rigworld.Script(t, r.Host("web1"), "/"), rigworld.Script(t, r.Host("db"), "/")

	// The derivation of the second host outlasts a garbage collection during the turn of the first.
	sh(0, "deploy-ssh apply .#collected --settle-time 0s -p 1 --canary 1", "web1 +switched", "db +switched")
	sh(0, "nix-store --gc; ! ls /nix/store/*waits*.drv")

	// Another node's secret stays here.
	sh(0, "echo plain-as-day >token")
	for _, command := range []string{"plan", "status", "apply --build-host db", "check"} {
		sh(2, "deploy-ssh "+command+" .#secretive web1", `was not sent`, `token \(secrets.token of node db\)`)
	}
	web1(0, "! grep -rq plain-as-day /nix/store/*-source")
	db(0, "! grep -rq plain-as-day /nix/store/*-source")
	sh(0, "mv token /root/token; ln -s /root/token token")
	sh(1, `{ await 'grep -F "[y/N]" /tmp/screen' >/dev/null 2>&1; echo n; } | script -qefc 'deploy-ssh apply .#secretive web1 --ask --no-progress' /tmp/screen`,
		"cancelled", `flake was copied to the Nix store of\s+web1`)

	// Whoever builds uses the flake's binary cache, if the operator accepts it.
	sh(0, "nix build --no-link .#cached.a .#cached.b .#cached.c; nix copy --to file:///root/cache .#cached.a .#cached.b .#cached.c")
	sh(0, "for host in web1 db; do tar -C /root -c cache | ssh -o StrictHostKeyChecking=accept-new $host tar -C /srv -x; done; nix-store --gc")
	sh(1, "deploy-ssh apply .#a --build-on-target", "build-failed")
	sh(0, "deploy-ssh apply .#a --build-on-target --accept-flake-config --settle-time 0s", "switched")
	sh(0, "deploy-ssh apply .#b --build-on-target --remote-eval --accept-flake-config --settle-time 0s", "switched")
	sh(0, "deploy-ssh apply .#c --build-host db --accept-flake-config --settle-time 0s", "switched")

	// clan's build host is one of its machines, under another address.
	sh(0, "printf %s $(getent ahostsv4 db | cut -d ' ' -f 1 | head -n 1) >address")
	sh(0, "deploy-ssh apply .#clan web1 --remote-eval --settle-time 0s", "has evaluated 1 of 1", "switched")

	for _, forced := range []string{"nix-daemon --stdio", "nix-store --serve --write"} {
		db(0, `printf 'Match User root\n  ForceCommand `+forced+`\n' >/etc/ssh/sshd_config.d/zz-forced.conf; systemctl restart ssh.service`)
		sh(1, "deploy-ssh apply .#a --build-host db", `may\s+only\s+run\s+Nix's\s+daemon`, "--builders")
	}
	for _, address := range []string{"fe80::1", "fe80::1%25lo"} {
		sh(1, "deploy-ssh status .#a --no-eval --target-host "+address, "link-local", "fe80::1%INTERFACE")
	}

	sh(0, `systemd-run --quiet --unit nix-daemon nix-daemon; await '[ -S /nix/var/nix/daemon-socket/socket ]'
		useradd -m ann; rm token; cp -r . ~ann/flake; chown -R ann ~ann/flake`)
	sh(1, "cd ~ann/flake; runuser -u ann -- env HOME=/home/ann deploy-ssh build .#board --builders 'ssh://db aarch64-linux'", "ignored the builders", "trusted-users")
}
