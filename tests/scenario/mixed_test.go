package scenario_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
	"github.com/deploy-ssh/deploy-ssh/tests/toplevels"
)

const mixedFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      node = name: { inherit name; toplevel = toplevels.mkToplevel { inherit name; }; };
      behind = name: node name // { dependsOn = [ "router" ]; ssh.options = [ "ProxyJump=router" ]; };
      # Its build ends when the test says so.
      waiting = derivation {
        name = "waiting"; system = "x86_64-linux"; builder = "/bin/sh";
        args = [ "-c" "until [ -e /run/go-on ]; do /bin/sleep 0.1; done; exit 1" ];
      };
    in {
      first = (node "first").toplevel;
      nodes = {
        defaults.deploy.settleTime = "0";
        rollout = { parallel = 0; maxFailures = 0; };
        nodes = [
          (node "laptop" // { optional = true; ssh.options = [ "ConnectTimeout=5" ]; })
          (behind "web") (behind "db") (node "router")
          (node "deployer" // { local = true; dependsOn = [ "*" ]; deploy.reboot = "always"; })
          (behind "board" // {
            toplevel = (import ./toplevels { system = "aarch64-linux"; }).mkToplevel { name = "board"; };
            deploy = { buildOnTarget = true; substitute = false; };
          })
          (node "vault" // { manual = true; tags = [ "test" ]; host = "router"; ssh.options = [ "Port=1" ]; })
        ];
      };
      rollout.canary = 1;
      guarded = self.nodes // { rollout.selection = "explicit"; };
      slow = [ { name = "laptop"; toplevel = waiting; } (node "early" // { host = "router"; }) ];
    };
}
`

// TestMixedFleet deploys a fleet as people have it with one command.
func TestMixedFleet(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	var targets []rig.Target
	for _, name := range strings.Fields("router web db board laptop") {
		targets = append(targets, rigworld.Target(name, 22))
	}
	r, first := rigworld.Start(t, rig.Config{Targets: targets}, mixedFlake)
	sh := func(h *rig.Host, script string) string {
		t.Helper()
		out, err := h.Sh(t.Context(), script)
		if err != nil {
			t.Fatal(err)
		}
		return strings.TrimSpace(out)
	}
	deploy := func(command, want string, wantCode int) map[string]report.Result {
		t.Helper()
		records, stderr, code := rolloutWorld{r}.call(t, rigworld.RaceEnv+" deploy-ssh "+command)
		got, by := outcomes(records)
		if strings.Join(got, ", ") != want || code != wantCode {
			t.Fatalf("%s: %q, exit code %d; want %s, %d\n%+v\n%s", command, got, code, want, wantCode, by, stderr)
		}
		return by
	}
	says := func(command string, code int, want string) {
		t.Helper()
		out := sh(r.Deployer, "cd "+rigworld.Flake+"; "+rigworld.RaceEnv+" deploy-ssh "+command+" 2>&1 && echo exit 0 || echo exit $?")
		if !strings.Contains(out, want) || !strings.HasSuffix(out, fmt.Sprint("exit ", code)) {
			t.Errorf("%s: want %q and exit code %d:\n%s", command, want, code, out)
		}
	}
	route := func(verb string, names ...string) {
		for _, name := range names {
			sh(r.Deployer, fmt.Sprintf("ip route %s unreachable %v", verb, r.Host(name).Addr))
		}
	}
	route("add", "web", "db", "board")
	var err error
	for path, f := range targets[0].Files {
		err = errors.Join(err, r.Deployer.WriteFile(t.Context(), path, []byte(f.Content), f.Mode))
	}
	sh(r.Deployer, toplevels.InstallFirst+" "+first+" && { systemctl stop ssh.socket ssh.service; ! ss -Hltn | grep ':22 '; }")
	if err := errors.Join(err, r.Host("board").PoseAsARM(t.Context()), r.Host("laptop").PowerOff(t.Context())); err != nil {
		t.Fatal(err)
	}

	by := deploy("apply", "laptop skipped, router switched, web switched, db switched, board switched, deployer switched", 0)
	routerDone := sh(r.Host("router"), "stat -c %.9Y /nix/var/nix/profiles/system")
	for name, h := range map[string]*rig.Host{"web": r.Host("web"), "db": r.Host("db"), "board": r.Host("board"), "deployer": r.Deployer} {
		if runs := sh(h, "readlink /run/current-system"); runs != by[name].Toplevel {
			t.Errorf("%s runs %s", name, runs)
		}
		if at := sh(h, "stat -c %.9Y /run/current-system"); at <= routerDone {
			t.Errorf("%s switched at %s, and the router was done at %s", name, at, routerDone)
		}
	}

	route("add", "laptop") // saves the wait for its answer
	says("status --on 'lap*'", 0, ", 1 skipped")
	says("plan --out /root/plan --on 'lap*'", 0, "Skipped as offline: laptop")
	for _, verb := range []string{"facts os", "secrets"} {
		says(verb+" --on 'lap*'", 0, "; skipped: laptop")
	}
	says("exec --on 'lap*' -- true", 0, "; skipped: laptop")
	sh(r.Deployer, "test ! -e "+by["laptop"].Toplevel)
	deploy("apply --on laptop,vault --max-failures 2", "laptop unreachable, vault unreachable", 1)
	deploy("apply --retry-failed", "laptop unreachable", 1)
	deploy("apply --on laptop,vault --skip-offline", "laptop skipped, vault skipped", 0)
	says("apply --on @test", 2, "manual nodes, which")
	says("check web", 0, "doesn't read the flake's output `rollout`")
	says("apply test", 2, `"test" is a goal and a tag`)
	says("apply .#guarded --exclude web", 2, "or pass --all")

	route("del", "laptop")
	if err := r.Host("laptop").Boot(t.Context()); err != nil {
		t.Fatal(err)
	}
	deploy("apply --plan /root/plan", "laptop skipped", 0)
	deploy("apply push --retry-failed", "laptop staged", 0)
	deploy("apply --retry-failed", "laptop switched", 0)
	says("apply boot --on web,db,router --store-path web="+first+" --store-path db="+first+" .", 0, "2 hosts will probably change; your last deploy changed 1")
	deploy("apply --on deployer --reboot --force", "deployer not-rebooted", 1)

	// The router gets its closure while another system still builds.
	sh(r.Deployer, "exec >/root/slow 2>&1; cd "+rigworld.Flake+"; deploy-ssh apply build .#slow --on early; deploy-ssh apply boot .#slow || touch /root/ended &")
	sh(r.Host("router"), "await 'ls -d /nix/store/*nixos-system-early*'")
	sh(r.Deployer, "touch /run/go-on; await '[ -e /root/ended ]'; grep 'early: staged' /root/slow || { cat /root/slow >&2; false; }")
}
