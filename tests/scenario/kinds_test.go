package scenario_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// hostKindsFlake has a node for each kind of host. The payload is too large to travel inside a command.
const hostKindsFlake = `{
  outputs = _:
    let
      toplevels = import ./toplevels { };
      fleet = system: map (name: {
        inherit name;
        toplevel = toplevels.mkToplevel system;
        secrets.token.command = [ "echo" "a-token-for-every-kind" ];
        before = [
          { name = "file"; put = { path = "/root/put"; text = system.name; }; }
          { name = "locale"; run = "locale charmap >/root/charmap"; when.run = "[ $(locale charmap) != UTF-8 ]"; }
        ];
      }) [ KINDS ];
      withStep = step: map (node: node // { before = [ ({ name = "slow"; } // step) ]; }) (fleet { name = "slow"; });
      # It stands for a source that needs the proxy, and opens no connection.
      download = derivation {
        name = "download"; system = "x86_64-linux"; builder = "/bin/dash"; args = [ "-c" "[ -n \"$https_proxy\" ] && echo ok >$out" ];
        impureEnvVars = [ "https_proxy" ]; outputHashAlgo = "sha256"; outputHash = builtins.hashString "sha256" "ok\n";
      };
    in {
      first = toplevels.mkToplevel { name = "first"; };
      good = fleet { name = "good"; payload.incompressible = 1000000; };
      bad = fleet { name = "bad"; faults.unit = "fails"; };
      proxied = fleet { name = "proxied"; etc.source.source = download; };
      slowAction = withStep { run = "sleep 600"; timeout = "1s"; };
      slowCheck = withStep { check = { run = "sleep 600"; timeout = "1s"; }; };
      kernel = fleet { name = "kernel"; kernel = "6.12.5"; };
      locks = fleet { name = "locks"; ` + locksOut + ` };
    };
}`

// kindsWorld has a host of each kind, with that name. env gives the program their logins.
func kindsWorld(t *testing.T) (w *identities, env string) {
	t.Helper()
	var config rig.Config
	var names string
	nodes := map[rig.Kind]any{}
	for _, kind := range rig.Kinds {
		config.Targets = append(config.Targets, rigworld.Target(string(kind), 22))
		names += `"` + string(kind) + `" `
		nodes[kind] = kind.Settings()
	}
	r, _ := rigworld.Start(t, config, strings.Replace(hostKindsFlake, "KINDS", names, 1))
	for i, kind := range rig.Kinds {
		if err := r.Targets[i].Become(t.Context(), kind); err != nil {
			t.Fatal(err)
		}
	}
	settings, err := json.Marshal(map[string]any{"nodes": nodes})
	if err != nil {
		t.Fatal(err)
	}
	return &identities{rig: r}, "DEPLOY_SSH_NODES=" + shell.Quote(string(settings))
}

func TestKindsOfHost(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	w, env := kindsWorld(t)
	run := func(args string) outcome { return w.program(t, env, args+" --json --settle-time 0s -p 0").read(t) }
	on := func(kind rig.Kind, script string) string { return w.sh(t, w.rig.Host(string(kind)), script) }
	everywhere := func(args string, want verdict.Verdict, runs string) {
		t.Helper()
		o := run(args)
		for _, kind := range rig.Kinds {
			o.want(t, string(kind), want)
			has(t, on(kind, "hostname; readlink /run/current-system"), "system-"+runs)
			if want.Good() {
				has(t, on(kind, "hostname; readlink -f /nix/var/nix/profiles/system"), "system-"+runs)
			}
		}
		if t.Failed() {
			t.FailNow()
		}
	}

	everywhere("apply .#good", verdict.Switched, "good")
	has(t, on(rig.UTF8, "cat /root/charmap"), "UTF-8")

	// One host looks as if comin had brought that system.
	on(rig.Inhibited, `set -e; cd /nix/var/nix/profiles; mkdir system-profiles; nix-env -p system-profiles/comin --set /run/current-system
nix-env -p system --rollback; rm system-2-link /nix/var/deploy-ssh-history`)
	everywhere("apply .#bad", verdict.Degraded, "bad")
	on(rig.LXC, "systemctl stop nix-daemon")
	everywhere("rollback .#good --yes", verdict.Switched, "good")
	run("rollback .#good inhibited").want(t, "inhibited", verdict.Refused, `the profile "comin"`)

	run("apply .#proxied daemon-proxy --goal push --build-on-target").want(t, "daemon-proxy", verdict.Staged)
	run("apply .#kernel inhibited --reboot").want(t, "inhibited", verdict.NotRebooted, `"backup"`, "copying the database")

	t.Log("the timeout of uutils has an exit status of its own")
	for _, attribute := range []string{"slowAction", "slowCheck"} {
		has(t, run("apply .#" + attribute + " uutils").results["uutils"].Reason.Whole(), "it took longer than 1s")
	}

	t.Log("an agent without the key costs no failed attempt")
	w.sh(t, w.rig.Deployer, "SSH_AUTH_SOCK="+rig.AgentSocket+" ssh-add -D")
	run("apply .#good agent-sudo").want(t, "agent-sudo", verdict.ElevationRefused, "wants the password", "ssh-add -l")
	on(rig.AgentSudo, "await '! pgrep -x sudo' && ! faillock | grep ' V$'")
	on(rig.AgentSudo, "echo wrong | runuser -u admin -- sudo -S /bin/sh; faillock | grep ' V$'")

	t.Log("the last connection gives a root shell without a terminal, and the next question gets its answer")
	answers := onScreen("Open a root shell?") + `; printf 'y\r'; ` + onScreen("# ") + `; printf 'echo I am $(id -un); exit\r'; ` +
		`await 'sed "1,/Trying a new login/d" /root/screen | grep -q "Open a root shell"' >&2; printf 'n\r'`
	screen := w.sh(t, w.rig.Deployer, "cd "+rigworld.Flake+"; export "+env+"; "+
		inTerminal("apply .#locks restricted --settle-time 0 --confirm-timeout 0 --reconnect-timeout 5s", answers)+"; true")
	has(t, screen, "I am root", "[y/N] n")
}
