package scenario_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const editedSystemFlake = `{
  outputs = { self }:
    let toplevels = import ./toplevels { }; in {
      first = toplevels.mkToplevel { name = "first"; };
      nodes.web = { toplevel = toplevels.mkToplevel ({ name = "web"; } // import ./system.nix); deploy.settleTime = "0s"; };
    };
}
`

// editSystem begins a script that gives the system of editedSystemFlake these attributes.
func editSystem(attributes string) string { return "echo '{ " + attributes + " }' >system.nix; " }

func TestFlakeOnASlowGitServer(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, editedSystemFlake)
	run := rigworld.Script(t, r.Deployer, rigworld.Flake)
	const url = "git://127.0.0.1" + rigworld.Flake // without ?ref=, so Nix has to remember the default branch
	const commit = "git add -A; git -c user.name=ann -c user.email=ann@example.org commit -qm change; "
	const slowOnce = "echo 7 >/root/delay; "

	run(0, `printf '#!/bin/sh\nread s </root/delay; echo 0 >/root/delay; sleep $s\n' >/root/hook; chmod +x /root/hook; echo 0 >/root/delay
		git init -qb main; `+editSystem(`label = "one";`)+commit+`
		systemd-run -qu forge git daemon --listen=127.0.0.1 --export-all --access-hook=/root/hook
		for _ in $(seq 30); do git ls-remote `+url+` && exit; sleep 1; done; exit 1`)
	if out := run(0, "deploy-ssh apply --markdown "+url); strings.Contains(out, "cached commit.") {
		t.Errorf("a fresh commit is called cached:\n%s", out)
	}

	t.Log("programs get an answer about the newest commit")
	run(5, editSystem(`label = "two";`)+commit+slowOnce+"deploy-ssh status --json "+url)

	t.Log("every format says that it shows a cached commit")
	run(0, "systemctl kill -s STOP forge")
	run(6, "deploy-ssh plan --offline --markdown --detailed-exitcode 2>/dev/null "+url, "used a cached commit")
	run(0, "deploy-ssh status --offline --prometheus "+url, "\ndeploy_ssh_status_cached_commit 1\n")
	run(0, "timeout 100 deploy-ssh rollback --json "+url, `"verdict":"switched"`, `"cachedCommit":true`)
	for _, format := range []string{"", "--brief", "--markdown", "--html -"} {
		run(0, "deploy-ssh report "+format, "a cached commit")
	}
}

func TestCausesOfOrdinaryFailures(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, editedSystemFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	kernel := func(version, limit int) string {
		return editSystem(fmt.Sprintf(`kernel = "6.12.%d"; initrdMiB = 2; loader = "systemd-boot"; configurationLimit = %d;`, version, limit))
	}

	t.Log("/boot has only kernels that gc keeps, and a lower limit helps as advised")
	web(0, "mount -t tmpfs -o size=5m boot /boot")
	run(0, kernel(2, 9)+"deploy-ssh apply; "+kernel(3, 9)+"deploy-ssh apply")
	if out := run(1, kernel(4, 9)+"deploy-ssh apply", "kernels that gc must keep", "configurationLimit"); strings.Contains(out, "deploy-ssh gc") {
		t.Errorf("gc is offered in vain:\n%s", out)
	}
	run(0, "deploy-ssh gc web --keep-generations 1 --dry-run", "the old generations that gc keeps take")
	run(0, kernel(4, 2)+"deploy-ssh apply")

	t.Log("age's error is shown, but not published")
	run(1, editSystem(`faults.activate = "agenix";`)+"deploy-ssh apply --goal test", `agenix can't decrypt shop-env\n.*no identity matched`)
	for _, format := range []string{"--brief", "--markdown"} {
		if out := run(0, "deploy-ssh report "+format, "shop-env"); strings.Contains(out, "identity") {
			t.Errorf("%s quotes the host's log:\n%s", format, out)
		}
	}
}
