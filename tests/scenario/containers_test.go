package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const workloadsFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      wanted = text: { wantedBy = [ "multi-user.target" ]; inherit text; };
      node = name: system: [ { name = "web1"; toplevel = mkToplevel ({ inherit name; } // system); } ];
      docker = life: { units."docker.service" = wanted ''
        [Service]
        ExecStart=/bin/bash /root/dockerd ${life}
        ExecStopPost=-/bin/systemctl stop docker-4f2a9c71d0e3.scope
      ''; };
      podman = version: { units."podman-restart.service" = wanted ''
        [Service]
        Type=oneshot
        RemainAfterExit=yes
        ExecStart=/bin/true ${version}
        ExecStop=/bin/sh -c 'systemctl stop libpod-*.scope; echo [] >/var/lib/containers/storage/overlay-containers/volatile-containers.json'
      ''; };
      site = address: page: {
        etc."nginx/site.conf" = "daemon off; pid /run/site.pid; error_log /var/log/site.log; events {} http { server { listen ${address}; return 200 ${page}; } }";
        units."site.service" = wanted "[Service]\nExecStart=/usr/sbin/nginx -c /etc/nginx/site.conf\nExecReload=/bin/kill -HUP $MAINPID\n";
        units."site-reload.service" = wanted ''
          [Unit]
          After=site.service
          X-Restart-Triggers=${page}
          [Service]
          Type=oneshot
          RemainAfterExit=yes
          ExecStart=/bin/sh -c 'test ${page} = first || systemctl reload site.service'
        '';
      };
    in
    { first = mkToplevel { name = "first"; }; } // builtins.mapAttrs node {
      stable = docker "1d";
      updated = docker "2d";
      crashing = docker "0.5";
      noPolicy = docker "";
      podman = podman "1";
      newPodman = podman "2";
      k3s.units."k3s.service" = wanted "[Service]\nKillMode=process\nExecStart=/bin/sh -c 'sleep 1d & exec sleep 2d'\n";
      public = site "8080" "first";
      edited = site "8080" "edited";
      private = site "127.0.0.1:8080" "private";
    };
}
`

// fakeDockerd keeps Docker's files for one container. That lives as long as the argument says, and is then started again.
// Without an argument it isn't started, and /root/no-policy has the same effect.
const fakeDockerd = `cat >/root/dockerd <<'END'
folder=/var/lib/docker/containers/4f2a9c71d0e3
state() { echo "{\"State\":{\"Running\":true,\"Restarting\":$1,\"ExitCode\":$2,\"StartedAt\":\"$started\"},\"Name\":\"/wiki\",\"RestartCount\":$n}" >$folder/new && mv $folder/new $folder/config.v2.json; }
mkdir -p $folder
[ $# = 1 ] && [ ! -e /root/no-policy ] || exec sleep infinity
for ((n = 0; ; n++)); do
	started=$(date -u +%FT%T.%NZ)
	state false 0
	systemd-run -q --scope --collect -u docker-4f2a9c71d0e3 sleep $1
	state true 1
	sleep 0.2
done
END`

// systemd calls none of this a failure.
func TestContainersAndReloads(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22)}}, workloadsFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web1"), "/")
	await := func(condition string) string {
		return "timeout 90 sh -c " + shell.Line("until "+condition+"; do sleep 0.1; done")
	}
	const apply, hasNoState = "deploy-ssh apply --settle-time 0 ", "! ls /nix/var/deploy-ssh-guests*"
	wikiRuns := await("systemctl -q is-active docker-4f2a9c71d0e3.scope")

	t.Log("a container comes back after Docker's restart")
	web(0, fakeDockerd)
	run(0, apply+".#stable")
	web(0, wikiRuns)
	run(0, "deploy-ssh apply --settle-time 1s .#updated")
	web(0, hasNoState)

	t.Log("the deployer is killed while it waits for one that stays down")
	run(0, "deploy-ssh apply --confirm-timeout 0 .#noPolicy >/root/killed 2>&1 & deployer=$!; "+
		await("grep -q 'to come back' /root/killed")+"; kill -9 $deployer")
	run(4, apply+".#noPolicy", "still down since an earlier deploy: wiki", "-- docker logs --tail 50 wiki")
	run(0, apply+".#stable")
	web(0, wikiRuns+"; "+hasNoState)

	t.Log("an automatic rollback doesn't bring it back")
	web(0, "touch /root/no-policy")
	run(1, apply+"--auto-rollback .#updated", "did not come back: wiki", "still down after the rollback: wiki")
	run(7, "deploy-ssh status .#updated", "still down since an earlier deploy: wiki")
	web(0, "rm /root/no-policy; systemctl restart docker; "+wikiRuns)

	t.Log("a crash loop")
	run(0, apply+"--accept-degraded .#crashing")
	web(0, await("grep -E 'RestartCount.:([3-9]|[0-9]{2})' /var/lib/docker/containers/*/config.v2.json"))
	run(0, "deploy-ssh status .#crashing", "containers keep restarting: wiki")

	t.Log("podman's unit removes a container with --rm")
	run(0, apply+".#podman")
	web(0, `mkdir -p /var/lib/containers/storage/overlay-containers; cd /var/lib/containers/storage/overlay-containers
		echo '[{"id":"bb","names":["importer"],"flags":{"Volatile":true}}]' >volatile-containers.json
		systemd-run -q systemd-run --scope -u libpod-bb sleep infinity; `+await("systemctl -q is-active libpod-bb.scope"))
	run(0, "deploy-ssh plan .#newPodman | tr -s ' \\n' ' '", "podman-restart.service also stops importer")
	run(0, apply+".#newPodman", "when their engine restarted: importer")

	t.Log("a removed service leaves its processes")
	run(0, apply+".#k3s")
	run(0, apply+".#public", `left processes running \(see KillMode\): k3s.service`)

	t.Log("another unit reloads an nginx that logs to a file")
	run(0, apply+".#edited", "reloaded: site.service")
	web(0, "curl -s localhost:8080", "edited")
	run(4, apply+".#private", "refused its reload", "-- systemctl restart site.service\n")
	web(0, "systemctl restart site")
	run(0, apply+".#private")

	if !tooltest.IsWeekly(t) {
		return
	}
	t.Log("a crash loop fails the deploy that has caused it")
	run(0, apply+".#stable")
	web(0, wikiRuns)
	run(4, "deploy-ssh apply --settle-time 2s .#crashing", "did not (stay up|come back): wiki")
	run(7, "deploy-ssh status .#crashing", "wiki")
	run(0, "deploy-ssh rollback --settle-time 1s .#crashing")
	web(0, wikiRuns+"; "+hasNoState)
}
