package scenario_test

import (
	_ "embed"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

//go:embed testdata/othertools.nix
var otherToolsFlake string

func TestMapsOfOtherTools(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	targets := []rig.Target{rigworld.Target("web", 2201), rigworld.Target("builder", 2202)}
	r, _ := rigworld.Start(t, rig.Config{Targets: targets}, otherToolsFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/root")
	const state = "cat /home/ann/active; readlink -f /run/current-system /nix/var/nix/profiles/system"
	web(0, "useradd -m ann; systemd-run -q --unit=nix-daemon nix-daemon")

	t.Log("deploy-rs: one command deploys the system as root and the home as its owner")
	run(0, "printf one >version; deploy-ssh apply .#deploy")
	web(0, state, `^one ann\n.*-one\n.*-one\n$`)

	t.Log("deploy-rs: a profile's group selects only that profile, and --test leaves the boot entry alone")
	run(0, "printf two >version; deploy-ssh apply .#deploy --groups servers")
	web(0, state, `^one ann\n.*-two\n.*-two\n$`)
	run(0, "printf three >version; deploy-ssh apply .#deploy --test --groups servers")
	web(0, state, `^one ann\n.*-three\n.*-two\n$`)

	t.Log("clan: a host without its machine key is refused, and the build host has its own port")
	run(1, "printf four >version; deploy-ssh apply .#clan", `machine +unmet`, `clan\s+vars\s+upload\s+machine`)
	web(0, state, `-three\n`)
	web(0, "mkdir /var/lib/sops-nix; echo key >/var/lib/sops-nix/key.txt")
	run(0, "deploy-ssh apply .#clan")
	web(0, state, `\n.*-four\n.*-four\n$`)
	rigworld.Script(t, r.Host("builder"), "/root")(0, "ls -d /nix/store/*-four")

	t.Log("colmena: a key's name may begin with a dot")
	if out := run(0, "printf five >version; deploy-ssh apply .#colmenaHive; deploy-ssh status .#colmenaHive"); strings.Contains(out, "-key.service") {
		t.Errorf("the key has no unit, but the output names one:\n%s", out)
	}
	web(0, "cat /srv/app/.env; stat -c ' %U %a' /srv/app/.env; ls -A /srv/app", `^VERSION=five ann 600\n.env\n$`)

	t.Log("colmena: a configuration outside the hive uses its ssh_config, and gets a node's machine only on request")
	run(0, `printf 'Host alias\n HostName web\n Port 2201\n' >/root/hive.conf`)
	const viaAlias = "SSH_CONFIG_FILE=/root/hive.conf deploy-ssh switch --target-host alias "
	run(1, viaAlias+"--flake .#spare", `spare +wrong-host`, `host of node web`)
	web(0, state, `-five\n$`)
	run(0, viaAlias+"spare --replace web --retry-failed")
	web(0, state+"; test -e /srv/app/.env", `-spare\n$`)
}
