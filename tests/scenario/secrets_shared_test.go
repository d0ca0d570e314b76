package scenario_test

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// The application starts only if it has the same password as its store, and never with the password "bad". The proxy requires it.
// With agenix, a job fills a new folder and moves a link to it, as agenix does. Version 4 of the application doesn't wait for that job.
const sharedPasswordFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      wanted = text: { wantedBy = [ "multi-user.target" ]; text = "[Unit]\n${text}\n"; };
      # The switch starts each unit on its own, so After= alone has no effect if the job isn't queued yet.
      waits = "Wants=decrypt.service\nAfter=decrypt.service";
      startsEarly = builtins.readFile ./version == "4\n";
      folder = "/run/agenix.d/${builtins.hashFile "sha1" ./password}";
      sleeps = "ExecStart=/bin/sleep 9999";
      node = file: more: {
        deploy = { restartStale = true; autoRollback = true; settleTime = "0"; };
        toplevel = mkToplevel {
          name = "web";
          units = more // {
            "store.service" = wanted "${waits}\n[Service]\nExecStartPre=/bin/sleep 0.3\nExecStartPre=/bin/cp ${file} /run/store\n${sleeps}";
            "app.service" = wanted ''
              ${if startsEarly then "" else waits}
              After=store.service
              [Service]
              Environment=VERSION=${builtins.readFile ./version}
              ExecStartPre=/bin/sh -c 'cmp ${file} /run/store && grep -v bad /run/store >/run/app'
              ${sleeps}'';
            "proxy.service" = wanted "Requires=app.service\nAfter=app.service\n[Service]\n${sleeps}";
            "backup.timer" = { wantedBy = [ "multi-user.target" ]; text = "[Timer]\nOnActiveSec=1y\n"; };
            "backup.service".text = "[Service]\nEnvironment=KEY=${file}\n${sleeps}\n";
          };
        };
      };
    in {
      first = mkToplevel { name = "first"; };
      agenix.web = node "/run/agenix/password" {
        "decrypt.service" = wanted ''
          [Service]
          Type=oneshot
          RemainAfterExit=yes
          ${if startsEarly then "ExecStartPre=/bin/sleep 1" else ""}
          ExecStart=/usr/bin/install -D ${./password} ${folder}/password
          ExecStart=/bin/ln -sfn ${folder} /run/agenix'';
      };
      own.web = node "/run/deploy-ssh-secrets/password" { } // {
        secrets.password = { file = "/root/password"; restartUnits = [ "app.service" "backup.service" "store.service" ]; };
      };
    };
}
`

func TestRotatingASharedPasswordOfAgenix(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	rotateSharedPassword(t, "agenix")
}

func TestRotatingASharedPasswordOfOurOwn(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	rotateSharedPassword(t, "own")
}

func rotateSharedPassword(t *testing.T, nodeMap string) {
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, sharedPasswordFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	apply := func(password string, version int) string {
		return fmt.Sprintf("(umask 077; echo %s-password | tee /root/password >password; echo %d >version) && deploy-ssh apply .#%s", password, version, nodeMap)
	}
	const inUse = "systemctl is-active store app proxy | xargs && cmp /run/store /run/app && cat /run/app"
	const allRun = "^active active active"

	run(0, apply("first", 1))
	web(0, "systemctl start backup && systemctl -P MainPID show backup >/run/backup")

	t.Log("the store restarts first")
	run(0, apply("second", 1), `timer's\s+running\s+job`)
	web(0, inUse, allRun, "second")

	t.Log("an edited application gets a second start")
	run(0, apply("third", 2), `failed at first, while`)
	web(0, inUse, allRun, "third")

	t.Log("if that fails too, both get the old password back")
	run(1, apply("bad", 3), "web +rolled back")
	web(0, inUse, allRun, "third")
	if nodeMap == "agenix" {
		t.Log("and so they do if the application starts well, because the bad password hasn't arrived yet")
		run(1, apply("bad", 4), "web +rolled back")
		web(0, inUse, allRun, "third")
	}
	run(0, apply("third", 2), "web +(unchanged|up to date)")
	web(0, "systemctl -P MainPID show backup | cmp - /run/backup")
}

const leakedTokenFlake = `{
  outputs = { self }: rec {
    first = (import ./toplevels { }).mkToplevel { name = "first"; };
    nodes = {
      recipients = [ (builtins.readFile ./key.pub) ];
      web = { toplevel = first; deploy.settleTime = "0"; secrets.token.age = ./token.age; };
    };
  };
}
`

func TestShallowCloneKeepsALeakedValueAway(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, leakedTokenFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	const (
		commit = " && git add . && sleep 1 && git commit --allow-empty -qm change"
		edit   = " | deploy-ssh secrets edit --stdin token.age"
		ci     = " && rm -rf /root/ci && git clone -q --depth 1 file://$PWD /root/ci && cd /root/ci && git config user.name CI && deploy-ssh secrets"
		token  = "cat /run/deploy-ssh-secrets/token"
	)
	run(0, "cp ~/.ssh/id_ed25519.pub key.pub && git init -qb main && git config user.name Ann && git config user.email ann@example.org && git add .")
	run(0, "echo leaked-value"+edit+commit+ci)
	run(0, "git checkout -qb rotate && echo fresh-value"+edit+commit+" && deploy-ssh secrets")
	run(1, "git checkout -q main"+commit+ci, "refused", `that\s+Ann`)
	web(0, token, "fresh-value")

	t.Log("after the merge, a revert works")
	run(0, "git checkout rotate token.age"+commit+ci)
	run(0, "git revert -n HEAD"+commit+ci)
	web(0, token, "leaked-value")
}
