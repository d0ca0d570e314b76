package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// tunnelFlake reaches its hosts through a service on port 2222.
const tunnelFlake = `{
  outputs = { self }:
    let
      node = name: label: steps: {
        inherit name;
        ssh.port = 2222;
        deploy.confirmTimeout = "30s";
        toplevel = (import ./toplevels { }).mkToplevel { inherit name label; };
      } // steps;
      setting = { name = "setting"; put = { path = "/root/setting"; text = "new"; }; };
      pause = { name = "pause"; run = "systemctl stop tunnel"; undo = "cat >/root/input; systemctl start tunnel"; stdin = "token"; };
      badSetting = setting // { put = setting.put // { text = "bad"; }; };
      restart = { name = "restart"; run = "systemctl restart tunnel"; };
      migrate = { name = "migrate"; check.run = "test -e /root/migrated"; run = "touch /root/migrating; sleep 4; touch /root/migrated"; undo = "touch /root/unmigrated"; };
      app = verb: {
        name = "w3";
        ssh.port = 2222;
        deploy.confirmTimeout = "30s";
        profiles.app = {
          package = derivation { name = verb; system = "x86_64-linux"; builder = "/bin/sh"; args = [ "-c" "echo ${verb} >$out" ]; };
          activate = "systemctl ${verb} tunnel";
        };
      };
    in {
      app = [ (app "start") ];
      first = (import ./toplevels { }).mkToplevel { name = "first"; };
      careless = [ (node "w1" "v2" { after = [ badSetting restart ]; }) (node "w2" "v2" { before = [ setting pause ]; }) (app "stop") ];
      healthy = [ (node "w1" "v2" { before = [ (pause // { run = "true"; }) ]; after = [ setting ]; }) ];
      reloads = [ (node "w1" "v2" { after = [
        { name = "reload"; always = true; run = "systemctl stop tunnel; sleep 2; echo a; sleep 1; echo b; touch /root/reloaded; systemctl start tunnel"; }
      ]; }) ];
      talks = [ (node "w1" "v2" { after = [
        { name = "daemon"; always = true; run = "sleep 9999 & echo read $(cat /run/agenix/token)"; }
        { name = "health"; check.run = "echo refused $(cat /run/agenix/token); false"; within = "1s"; }
      ]; }) ];
      slow = [ (node "w2" "v3" { ssh.port = 22; after = [ migrate ]; }) ];
    };
}
`

// A step or a profile that stops the tunnel also ends the connection over which the deployer would undo it.
func TestStepsBehindATunnel(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("w1", 22), rigworld.Target("w2", 22), rigworld.Target("w3", 22)}}, tunnelFlake)
	w := &stepsWorld{planner{r: r}}
	w1, w2, w3 := r.Host("w1"), r.Host("w2"), r.Host("w3")
	for _, h := range []*rig.Host{w1, w2, w3} {
		w.sh(t, h, `echo old >/root/setting
			printf '[Service]\nExecStartPre=grep -qvx bad /root/setting\nExecStart=systemd-socket-activate -l 2222 /usr/lib/systemd/systemd-socket-proxyd 127.0.0.1:22\n' >/run/systemd/system/tunnel.service
			systemctl daemon-reload; systemctl start tunnel`)
	}
	const guardEnds = "await '! systemctl -q is-active deploy-ssh-*-back.service'"
	const leftovers = guardEnds + "; find /run/deploy-ssh -name '*.input'"

	w.apply(t, ".#app", 0)
	got, by := w.apply(t, ".#careless --all -p 3", verdict.ExitFailed)
	want(t, "results", got, "w1 after-failed, w2 before-failed, w3 returned")
	has(t, by["w3"].Reason.Whole(), "the profile app cut the host off")
	has(t, strings.Join(by["w3"].Notes.Whole(), "\n"), "it rolled back the profile app")
	got, _ = w.apply(t, ".#app", 0)
	want(t, "the old profile", got, "w3 unchanged")
	want(t, "the input of the undo", w.sh(t, w2, "cat /root/input"), "token")
	for _, h := range []*rig.Host{w1, w2} {
		want(t, "the host has", w.sh(t, h, "systemctl is-active tunnel; cat /root/setting"), "active\nold")
		want(t, "left of the guard", w.sh(t, h, leftovers), "")
	}
	const story = `the step "restart" had stopped or restarted tunnel.service`
	has(t, strings.Join(by["w1"].Notes.Whole(), "\n"), story, `it undid the step "setting"; it restarted tunnel.service`, `undone: "setting"`)
	status := w.sh(t, r.Deployer, "cd "+rigworld.Flake+"; deploy-ssh status .#careless w1 --json || :")
	has(t, status, "steps undone by the guard: setting", "it restarted tunnel.service")

	got, _ = w.apply(t, ".#healthy", 0)
	want(t, "results of the corrected steps", got, "w1 switched")
	want(t, "the setting", w.sh(t, w1, "cat /root/setting"), "new")
	want(t, "left of the guard", w.sh(t, w1, leftovers), "")

	t.Run("a step that restarts the tunnel runs to its end", func(t *testing.T) {
		w.apply(t, ".#reloads", 0)
		want(t, "what the step has left", w.sh(t, w1, "ls /root/reloaded"), "/root/reloaded")
	})
	t.Run("steps quote no secret of agenix", func(t *testing.T) {
		w.sh(t, w1, "mkdir /run/agenix; echo swordfish >/run/agenix/token")
		out := w.call(t, "apply .#talks -v --settle-time 0s", verdict.ExitFailed)
		has(t, out.Stdout+out.Stderr, "read xxxxxxxxx", "refused xxxxxxxxx")
		want(t, "reports with the secret", w.sh(t, r.Deployer, "grep -rl swordfish /root/.local/state/deploy-ssh || :"), "")
	})
	t.Run("a deployer that goes offline has cut nobody off", func(t *testing.T) {
		pid, err := start(t.Context(), r, "slow")
		if err != nil {
			t.Fatal(err)
		}
		w.sh(t, w2, "await 'test -e /root/migrating' && systemctl is-active 'deploy-ssh-*-back.service'")
		if err := r.Deployer.Unplug(t.Context()); err != nil {
			t.Fatal(err)
		}
		w.sh(t, r.Deployer, "kill -KILL "+pid)
		w.sh(t, w2, guardEnds)
		if err := r.Deployer.Plug(t.Context()); err != nil {
			t.Fatal(err)
		}
		got, _ := w.apply(t, ".#slow", 0)
		want(t, "the next deploy", got, "w2 switched")
		want(t, "what the steps have left", w.sh(t, w2, "cd /root; echo *migrated"), "migrated")
	})
}
