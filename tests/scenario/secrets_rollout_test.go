package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// The file "version" names the systems, and "name" the secret. Both services need a good value, and only app restarts for a new one.
// The hive gives w2 the same services with keys.
const rotationFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      secret = builtins.readFile ./name;
      system = name: path:
        let service = {
          wantedBy = [ "multi-user.target" ];
          text = "[Unit]\nStartLimitIntervalSec=0\n[Service]\nEnvironmentFile=-/run/deploy-ssh-secrets/optional\nExecStartPre=/bin/grep -q good ${path}\nExecStart=/bin/sleep infinity";
        };
        in mkToplevel { inherit name; label = builtins.readFile ./version; units = { "app.service" = service; "shop.service" = service; "token-key.service" = service; }; };
      node = name: {
        deploy.settleTime = "0s";
        toplevel = system name "/run/deploy-ssh-secrets/${secret}";
        secrets.${secret} = { command = [ "cat" "/root/token" ]; restartUnits = [ "app.service" ]; };
        before = [ { name = "drain"; run = "touch /run/drained"; } ];
        after = [ { name = "return"; run = "rm -f /run/drained"; } ];
      };
    in {
      first = mkToplevel { name = "first"; };
      nodes = { rollout = { canary = 1; maxFailures = 0; }; w1 = node "w1"; w2 = node "w2"; };
      hive = {
        __schema = "v0.5";
        nodes.w2.options.passthru.definitions = [ { deploy-ssh.deploy.settleTime = "0s"; } ];
        nodes.w2.config.system.build.toplevel = system "w2" "/run/keys/token";
        nodes.w2.config.deployment = {
          targetHost = "w2"; targetUser = "root"; tags = [ ]; replaceUnknownProfiles = false;
          keys.token = {
            path = "/run/keys/token"; text = builtins.readFile ./key;
            keyFile = null; keyCommand = null; user = "root"; group = "root"; permissions = "0600"; uploadAt = "pre-activation";
          };
        };
      };
    };
}`

func TestSecretsArePartOfADeploy(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22), rigworld.Target("w2", 22)}}, rotationFlake)
	onDeployer := rigworld.Script(t, r.Deployer, rigworld.Flake)
	w1, w2 := rigworld.Script(t, r.Host("w1"), "/"), rigworld.Script(t, r.Host("w2"), "/")
	run := func(code int, script string, words ...string) {
		t.Helper()
		out := onDeployer(code, script)
		has(t, strings.Join(strings.Fields(out), " "), words...)
	}
	commit := func(file, text string) string {
		return "printf " + text + " >" + file + "; git add .; git commit -qm edit; "
	}
	value := func(text string) string { return "echo " + text + " >/root/token; " }
	nothingHasLeaked := func() {
		t.Helper()
		w2(1, "grep -r good-value /nix/var/deploy-ssh*")
		run(1, "grep -r good-value /root/.local/state")
	}
	// failLate kills a service once the watch has begun.
	failLate := func(onHost func(int, string, ...string) string, args string) {
		t.Helper()
		onHost(0, `systemd-run -q sh -c 'until ls -d /run/deploy-ssh-secrets/.watched-*; do sleep 0.2; done; systemctl kill -s KILL app token-key'`)
		run(4, "deploy-ssh "+args+" --watch 5m", "Only secrets have changed (token)")
		onHost(0, "systemctl restart app token-key")
	}
	const (
		asAfterAReboot = "rm -f /run/deploy-ssh-secrets/* /run/keys/token; ! systemctl restart app shop"
		worksWith      = "systemctl -q is-active app; systemctl -q is-active shop; test ! -e /run/drained; grep -rh value /run/deploy-ssh-secrets"
		colleague      = "cd /root/old; deploy-ssh "
		clone          = "rm -rf /root/old; git clone -q . /root/old; git -C /root/old config user.name bob; "
	)
	run(0, "git init -q; git config user.name ann; git config user.email ann@example.org; printf token >name; "+
		commit("version", "v1")+value("good-value-1")+"deploy-ssh apply; "+commit("version", "v2")+"deploy-ssh apply w1")

	t.Log("a rotation follows the rollout, and old values leave the hosts")
	run(0, value("good-value-2")+"deploy-ssh plan w1 || :", "always = true")
	run(0, "deploy-ssh secrets", "always = true")
	w1(0, worksWith, "^good-value-2\n$")
	run(1, value("wrong-value")+"deploy-ssh secrets", "the canary w1")
	w2(0, worksWith, "^good-value-2\n$")
	run(0, "deploy-ssh rollback", "token (for app.service")

	t.Log("a late failure keeps them for a rollback")
	run(0, value("good-value-3"))
	failLate(w1, "apply w1")
	run(0, "deploy-ssh rollback --run", "token (for app.service")
	w1(0, worksWith, "^good-value-2\n$")
	nothingHasLeaked()
	if !tooltest.IsWeekly(t) {
		return
	}

	t.Log("a rollback that can't read a missing secret leaves the host drained")
	w1(0, asAfterAReboot)
	run(0, "deploy-ssh status w1 || :", "deploy-ssh secrets w1")
	run(4, "rm /root/token; deploy-ssh rollback w1", "lacks token", "shop.service", "rollback w1 --to 2")
	w1(0, "test -e /run/drained; cat /nix/var/nix/profiles/system/nixos-version", "v1")
	run(1, "deploy-ssh status w1", "lacks /run/deploy-ssh-secrets/token", "deploy-ssh secrets w1")
	run(4, "deploy-ssh rollback w1 --to 2 --no-secrets", "lacks token", "stays drained")
	run(4, value("wrong-value")+"deploy-ssh rollback w1 --to 2", "had lost token", "Correct the value")
	w1(0, "test -e /run/drained")
	run(0, value("good-value-4")+"deploy-ssh secrets w1; deploy-ssh rollback w1 --to 2")
	w1(0, worksWith, "^good-value-4\n$")

	t.Log("a repair gets past a canary that is down")
	w2(0, asAfterAReboot)
	run(1, `DEPLOY_SSH_NODES='{"nodes": {"w1": {"options": ["Port=1"]}}}' deploy-ssh secrets`)
	w2(0, worksWith, "^good-value-4\n$")

	t.Log("after a rename, an old checkout removes nothing, and a rollback needs the old map")
	run(0, clone+commit("name", "renamed")+"deploy-ssh apply w1")
	run(1, "deploy-ssh rollback --run >/root/out 2>&1 || { cat /root/out; exit 1; }", "doesn't declare: token (for app.service", "--no-secrets")
	run(0, `eval "$(grep -o 'deploy-ssh rollback .*rev=.*' /root/out)"`)
	w1(0, worksWith+"; cat /run/current-system/nixos-version", "v1")
	run(0, colleague+"secrets w1", "not replacing or removing renamed")
	run(0, value("good-value-5")+colleague+"secrets w1", "not replacing or removing renamed")
	w1(0, worksWith, "good-value-4", "good-value-5")
	run(0, colleague+"secrets w1 --overwrite")
	w1(0, worksWith, "^good-value-5\n$")

	t.Log("the same for the keys of a hive")
	run(0, commit("key", "good-value-6")+"deploy-ssh apply .#hive; "+commit("version", "v3")+"deploy-ssh apply .#hive; "+clone+commit("key", "good-value-7"))
	failLate(w2, "secrets .#hive")
	run(0, "deploy-ssh rollback .#hive")
	w2(0, "cat /run/keys/token /run/current-system/nixos-version", "^good-value-6v3")
	run(0, "deploy-ssh secrets .#hive")
	run(1, colleague+"apply .#hive", "replace or remove token")
	w2(0, asAfterAReboot)

	t.Log("a rollback stops at a successful rotation, and offers to undo the deploy before it")
	run(1, "deploy-ssh rollback .#hive >/root/out 2>&1 || { cat /root/out; exit 1; }", "can't be undone", "the secret token on w2")
	w2(0, "cat /run/current-system/nixos-version", "^v3")
	run(0, `eval "$(grep -om1 'deploy-ssh rollback .*--run=.*' /root/out)"`)
	w2(0, "systemctl -q is-active shop; cat /run/keys/token /run/current-system/nixos-version", "^good-value-7v2")
	nothingHasLeaked()
}
