package scenario_test

import (
	"os"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// In ownedFlake, no name says that the shop's folder has data. The till writes there too, and the other two services only follow or read.
const ownedFlake = `{
  outputs = _:
    let
      lib = import ./nix/lib.nix;
      service = text: { wantedBy = [ "multi-user.target" ]; text = "${text}\nExecStart=/bin/sleep infinity\n"; };
      system = folder: (import ./toplevels { }).mkToplevel {
        name = "web";
        units."shop.service" = service "[Service]\nUser=games\nEnvironment=ORDERS=${folder}";
        units."till.service" = service "[Service]\nReadWritePaths=-${folder}";
        units."front.service" = service "[Unit]\nRequires=shop.service\n[Service]\nReadWritePaths=-${folder}";
        units."nightly.service".text = "[Service]\nType=oneshot\nExecStart=/bin/tar -cf /root/nightly.tar ${folder}\n";
      };
      moves = service: { toplevel = system "/tank/b"; modules = [ (lib.moveData { inherit service; from = "/tank/a"; to = "/tank/b"; }) ]; };
    in {
      first = system "/tank/a";
      old.web.toplevel = system "/tank/a";
      bare.web.toplevel = system "/tank/b";
      short.web = moves "shop";
      whole.web = moves [ "shop" "till" ];
    };
}`

func TestDataThatNoNameShows(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, ownedFlake)
	if err := r.Deployer.CopyTree(t.Context(), os.DirFS("../../nix"), rigworld.Flake+"/nix"); err != nil {
		t.Fatal(err)
	}
	deployer, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	web(0, "mkdir -p /tank/a; seq 1000 >/tank/a/orders; touch -d '2020-01-01 UTC' /tank/a/orders; systemctl daemon-reload; systemctl start shop till front")

	t.Log("a folder has data if its files belong to the service, or if a line of moveData names it")
	deployer(0, "deploy-ssh plan .#bare", `moves\s+from\s+/tank/a`)
	deployer(verdict.ExitFailed, "deploy-ssh apply .#whole --no-steps", `empty\s+/tank/b`, `already\s+has\s+a\s+moveData\s+line`)
	web(0, "chown -R games /tank/a")
	deployer(verdict.ExitFailed, "deploy-ssh plan .#bare", `empty\s+/tank/b`, `"shop.service"\s+"till.service"`)

	t.Log("nothing stops while the line lacks a service that writes there")
	const sameProcess = "systemctl show --value -p InvocationID shop"
	before := web(0, sameProcess)
	deployer(verdict.ExitFailed, "deploy-ssh apply .#short", `till.service\s+also\s+keeps`, `\[\s+"shop.service"\s+"till.service"\s+\]`)
	want(t, "the shop's process", web(0, sameProcess+"; test ! -e /tank/b"), before)
	deployer(0, "deploy-ssh apply .#whole --settle-time 0", "switched")

	t.Log("a revert has no line any more, and its advice depends on how much each side has")
	web(0, "chown -R root /tank; seq 1100 >/tank/b/orders")
	deployer(verdict.ExitFailed, "deploy-ssh plan .#old", `/tank/a\s+has\s+1\s+file,\s+3.9\s+kB,\s+last\s+written\s+2020-01-01`, `move\s+/tank/a\s+aside`)
	web(0, "echo 1 >/tank/b/orders")
	deployer(0, "deploy-ssh plan .#old 2>&1 | tee /dev/stderr | { ! grep aside; }", `/tank/b\s+has\s+1\s+file,\s+2\s+B`, `Compare\s+the\s+two`)
}

// The stand-ins write no accounts, so passwordFlake only declares them, as userborn's unit would.
const passwordFlake = `{
  outputs = _:
    let
      accounts = mutableUsers: ann: builtins.toFile "users-groups.json" (builtins.toJSON { inherit mutableUsers; users = [ ({ name = "ann"; } // ann) ]; });
      system = mutableUsers: ann: (import ./toplevels { }).mkToplevel {
        name = "web";
        etc.sudoers = "root ALL=(ALL:ALL) ALL\nann ALL=(ALL:ALL) ALL\n";
        units."userborn.service".text = "[Service]\nExecStart=/usr/bin/true ${accounts mutableUsers ann}\n";
      };
      node = { toplevel = system false { hashedPasswordFile = "/root/ann"; }; ssh.user = "ann"; elevate = "sudo"; };
    in {
      first = system true { };
      missing.web = node;
      puts.web = node // { before = [ { name = "hash"; put = { path = "/root/ann"; text = "x"; }; } ]; };
    };
}`

func TestAMissingPasswordFile(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, passwordFlake)
	deployer, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	web(0, "useradd -m ann; echo ann:by-hand | chpasswd; install -d -o ann ~ann/.ssh; install -o ann -m600 ~/.ssh/authorized_keys ~ann/.ssh/")
	deployer(0, "echo by-hand >/root/password")
	const password = " --password-file /root/password"

	deployer(verdict.ExitFailed, "deploy-ssh apply .#missing"+password, `refused \(host not changed\)`, `/root/ann\s+is\s+missing`, "neededForUsers")
	deployer(0, "deploy-ssh plan .#puts"+password)
	deployer(verdict.ExitFailed, "deploy-ssh apply .#puts --no-steps"+password, `/root/ann\s+is\s+missing`)
	web(0, "echo x >/root/ann")
	deployer(0, "deploy-ssh plan .#missing"+password)
}
