package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const slipFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      system = name: toplevels.mkToplevel { inherit name; label = builtins.readFile ./release; etc.hostname = name + "\n"; };
      node = name: host: { inherit name host; toplevel = system name; deploy.settleTime = "0s"; };
    in {
      first = toplevels.mkToplevel { name = "first"; };
      nodes = [ (node "db" "one") (node "web" "two") ];
      slip = [ (node "db" "two") (node "web" "two") ];
      pinned = [ (node "db" "two" // { ssh.hostKey = builtins.readFile ./two.pub; }) (node "web" "two") ];
      shared = [ (node "web" "two") (node "web" "two" // { name = "web-vpn"; }) ];
      renamed = [ (node "db" "one") (node "www" "two") ];
      newName = [ (node "www" "two" // { name = "web"; }) ];
    };
}
`

// A slip in an address must not bring one node's system to another node's machine.
func TestSlipInAnAddress(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("one", 22), rigworld.Target("two", 22)}}, slipFlake)
	run, two := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("two"), "/")

	run(0, "printf 1 >release; deploy-ssh apply -p 2", "host name changes from two to web")
	run(1, "deploy-ssh apply .#slip --on db", "wrong-host", "this is the host of node web", "--replace web")
	run(1, "deploy-ssh plan .#slip --on db", "wrong-host")
	run(1, "deploy-ssh rollback .#slip --on db", "wrong-host")
	run(1, "printf 2 >release; deploy-ssh apply .#slip", `db +wrong-host`, `web +switched`)
	two(0, "! ls -d /nix/store/*-nixos-system-db-*")

	run(0, "printf 3 >release; deploy-ssh plan .#shared --on web-vpn")
	run(1, "deploy-ssh apply .#renamed --on www", "refused", `never\s+deployed\s+as\s+www`, "host-name:web")
	run(0, "deploy-ssh plan .#newName", "host name changes from web to www")
	two(0, "cd /nix/var/deploy-ssh-origins; rm $(basename $(readlink -f /run/current-system))") // as after a switch by another tool
	run(0, "deploy-ssh plan .#newName", "host name changes from web to www")
	run(0, "ssh-keyscan -t ed25519 two | sed -n 's/^two //p' >two.pub; deploy-ssh plan .#pinned --on db")

	// Another tool leaves no stamps.
	two(0, "rm -r /nix/var/deploy-ssh-origins")
	run(1, "deploy-ssh apply .#slip --on db", "wrong-host", "host name of node web")
	run(0, "deploy-ssh apply .#slip --on db --replace web", "switched")
	run(0, "printf 4 >release; deploy-ssh plan .#slip --on db")
}
