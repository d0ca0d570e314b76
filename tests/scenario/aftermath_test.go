package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// `.#NAME` in aftermathFlake is a map for the host web. A stopped sshd accepts connections and never answers, so logins hang
// as they do behind a firewall.
const aftermathFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      service = text: { wantedBy = [ "multi-user.target" ]; text = "[Service]\nType=oneshot\nRemainAfterExit=yes\n${text}\n"; };
      signal = name: "systemctl kill --kill-whom=main -s ${name} ssh";
      node = name: system: more: {
        name = "web"; host = "web"; deploy.settleTime = "0s";
        toplevel = mkToplevel ({ inherit name; etc.hostname = "web\n"; } // system);
      } // more;
      tool = text: builtins.toFile "tool" text;
      guarded = node "guarded" {
        units."guard.service" = service "ExecStart=/bin/sh -c 'if grep deadly /run/deploy-ssh-secrets/key; then ${signal "STOP"}; else ${signal "CONT"}; fi'";
      };
      secrets.key = { file = "/root/key"; restartUnits = [ "guard.service" ]; };
    in {
      first = mkToplevel { name = "first"; };
      good = [ (node "good" { } { }) ];
      other = [ (node "other" { } { }) ];
      broken = [ (node "broken" { faults.unit = "fails"; } { }) ];
      refused = [ (node "refused" { faults.preSwitchCheck = true; } { }) ];
      large = [ (node "large" { payload.compressible = 4194304; } { }) ];
      locks = [ (node "locks" { units."lock.service" = service "ExecStart=${signal "STOP"}\nExecStop=${signal "CONT"}"; } { }) ];
      tool1 = [ (node "tool1" { } { after = [ { name = "tool"; run = "sh ${tool "true 1"}"; } ]; }) ];
      tool2 = [ (node "tool2" { } { after = [ { name = "tool"; run = "sh ${tool "true 2"}"; } ]; }) ];
      tool3 = [ (node "tool3" { } { after = [ { name = "tool"; check.run = "sh ${tool "false 3"}"; autoRollback = true; } ]; }) ];
      secret = [ (guarded { inherit secrets; }) ];
      nested = [ (guarded { inherit secrets; after = [
        { name = "again"; on = "deployer"; always = true; run = "deploy-ssh secrets .#secret --force"; }
        { name = "old secrets kept"; always = true; run = "test -d /run/deploy-ssh-secrets/.old"; }
        { name = "still locked"; on = "deployer"; always = true; run = "(deploy-ssh status .#secret --json || :) | grep -c '\"hold\"'"; } ]; }) ];
      slow = [ (node "slow" { faults.activateSeconds = 600; } { before = [ { name = "drain"; run = "true"; undo = "true"; } ]; }) ];
      tested = [ (node "tested" { } { }) ];
      variants = [ (node "web" { } { })
        (node "db" { etc.hostname = "db\n"; } { name = "db"; manual = true; }) (node "web2" { } { name = "web2"; }) ];
    };
}`

// What a host says and keeps after deploys that failed, were interrupted or ran inside each other.
func TestAftermath(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, aftermathFlake)
	type shell = func(int, string, ...string) string
	withShells := func(f func(run, web shell)) func(*testing.T) {
		return func(t *testing.T) {
			f(rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/"))
		}
	}
	play := func(name string, f func(run, web shell)) { t.Run(name, withShells(f)) }
	playWeekly := func(name string, f func(run, web shell)) { runWeekly(t, name, withShells(f)) }
	ended := func(verdict string) string { return `"verdict":"` + verdict + `"` }
	// dead and alive are scripts that fail unless the garbage collector may, or may not, delete the paths that match.
	dead := func(pattern string) string {
		return "nix-store --gc --print-dead | grep -e '" + pattern + "' || { nix-store --gc --print-roots; false; }"
	}
	alive := func(pattern string) string { return "nix-store --gc --print-live | grep -e '" + pattern + "'" }
	const deployedAt = "cat /nix/var/deploy-ssh-origins/$(basename $(readlink -f /run/current-system))"

	playWeekly("a rollback after a failed unit", func(run, web shell) {
		run(0, "deploy-ssh apply .#good")
		record := web(0, deployedAt)
		run(1, "sleep 1; deploy-ssh apply .#broken --auto-rollback --json", ended("returned"))
		web(0, "[ \"$("+deployedAt+")\" = \"$(cat <<'END'\n"+record+"END\n)\" ]")
		web(0, dead("system-broken"))
	})
	playWeekly("a lock-out", func(run, web shell) {
		run(0, "deploy-ssh apply .#good")
		run(1, "deploy-ssh apply .#locks --confirm-timeout 3s --json", ended("rolled-back"), "within 3s of the activation")
		run(0, "deploy-ssh status .#good")
		web(0, dead("system-locks"))
	})
	play("a lock-out without a deployer", func(run, web shell) {
		run(0, "deploy-ssh apply .#good")
		web(0, "rm -rf /run/deploy-ssh/*-*")
		run(0, "deploy-ssh apply .#locks --confirm-timeout 5s >/root/out 2>&1 </dev/null & echo $! >/root/pid")
		web(0, "await 'ls /run/deploy-ssh/*/test.result'")
		run(0, "kill -KILL $(cat /root/pid)")
		web(0, "await 'ls /run/deploy-ssh/*/back.result'; "+dead("system-locks"))
		run(0, "deploy-ssh status .#good; deploy-ssh apply .#good --json", ended("unchanged"))
	})
	playWeekly("a refusal by a pre-switch check", func(run, web shell) {
		run(0, "deploy-ssh apply .#good")
		run(1, "deploy-ssh apply .#refused --json", ended("refused"))
		run(0, "deploy-ssh status .#good")
		web(0, dead("system-refused"))
	})
	play("systems without a generation", func(run, web shell) {
		run(0, "deploy-ssh apply .#tested --goal test; deploy-ssh apply .#other --goal test")
		web(0, dead("system-tested"))
		run(4, "deploy-ssh apply .#broken")
		web(0, alive("system-other")+"; "+alive("system-broken"))
		run(0, "deploy-ssh apply .#good")
		web(0, dead("system-other")+"; "+dead("system-broken"))
	})
	playWeekly("the programs of steps", func(run, web shell) {
		tool := func(text string) string { return `'$(grep -l "` + text + `" /nix/store/*-tool)'` }
		run(0, "deploy-ssh apply .#tool1; deploy-ssh apply .#tool2")
		run(1, "deploy-ssh apply .#tool3 --json", ended("returned"))
		web(0, dead(tool("true 1"))+"; "+alive(tool("true 2"))+"; "+dead(tool("false 3")))
	})
	playWeekly("a full store", func(run, web shell) {
		run(0, "deploy-ssh apply .#good")
		web(0, "nix-store --gc")
		run(0, "deploy-ssh apply .#other --goal push")
		web(0, alive("system-other"))
		// As a killed deploy leaves them.
		web(0, `cd /nix/var/nix/gcroots; other=$(readlink deploy-ssh-copy/last)
			mkdir -p deploy-ssh-copy/left deploy-ssh-steps/left; for link in deploy-ssh-1 deploy-ssh-copy/left/1 deploy-ssh-steps/left/1; do ln -s $other $link; done
			mkdir /root/small; mount -t tmpfs -o size=64m tmpfs /root/small; cp -a /nix/store/. /root/small
			! cat /dev/zero >/root/small/fill; truncate -s -1M /root/small/fill; mount --bind /root/small /nix/store`)
		defer web(0, "umount -l /nix/store /root/small")
		run(1, "deploy-ssh apply .#large --json", ended("copy-failed"), "deploy-ssh gc")
		web(0, dead("system-other")+"; "+alive("system-good"))
	})
	playWeekly("a step that places the secrets of its own node", func(run, _ shell) {
		run(0, "echo good >/root/key; deploy-ssh apply .#nested --json", ended("switched"))
		run(0, "deploy-ssh status .#secret")
	})
	play("Ctrl-C while the login hangs", func(run, web shell) {
		run(0, "echo good >/root/key; deploy-ssh apply .#secret")
		run(0, "echo deadly >/root/key; env --default-signal=INT deploy-ssh secrets .#secret --json >/root/out 2>&1 </dev/null & echo $! >/root/pid")
		web(0, `await "grep -s deadly /run/deploy-ssh-secrets/key"; await "ss -Hlnt 'sport = 22' | grep '^LISTEN *[1-9]'"`)
		run(0, `kill -INT $(cat /root/pid); await 'grep summary /root/out'; cat /root/out`, ended("returned"))
		web(0, "grep good /run/deploy-ssh-secrets/key")
	})
	play("two configurations for one machine", func(run, _ shell) {
		run(0, "deploy-ssh apply .#variants --on web")
		run(1, "deploy-ssh apply .#variants --on db --json", ended("wrong-host"))
		run(1, "deploy-ssh apply .#variants --on web2 --json", ended("wrong-host"))
	})
	playWeekly("secrets beside a deploy", func(run, web shell) {
		run(0, "deploy-ssh apply .#slow >/root/out 2>&1 </dev/null & echo $! >/root/pid")
		web(0, "await 'grep -s \"takes its time\" /run/deploy-ssh/*/test.log'")
		const secrets = `deploy-ssh secrets .#slow --json >/root/secrets; cat /root/secrets; ! grep drain /root/secrets`
		run(0, secrets, ended("unchanged"))
		run(0, "kill -KILL $(cat /root/pid); sleep 1; "+secrets, ended("unchanged"))
	})
}
