package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// In versions 3 and 30, shop.service dies when /run/night appears. vault.service is never restarted, and so keeps the library of its first start.
const incidentFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      version = builtins.readFile ./version;
      library = derivation {
        name = "libleaky-3.0.${version}"; system = "PLATFORM"; builder = "/bin/dash"; PATH = "/usr/bin";
        args = [ "-c" "mkdir -p $out/lib; cp /usr/lib/*/libz.so.1 $out/lib/libleaky.so" ];
      };
      service = text: { wantedBy = [ "multi-user.target" ]; text = "[Service]\n${text}\n"; };
      shop = if version == "3" || version == "30" then "until [ -e /run/night ]; do sleep 0.2; done; exit 2" else "exec sleep infinity";
    in {
      first = toplevels.mkToplevel { name = "first"; };
      nodes.defaults.deploy.settleTime = "0s";
      nodes.web = {
        host = "web";
        toplevel = toplevels.mkToplevel {
          name = "web";
          units."shop.service" = service "ExecStart=/bin/sh -c '${shop}'";
          units."vault.service" = service "X-RestartIfChanged=false\nEnvironment=LD_PRELOAD=${library}/lib/libleaky.so\nExecStart=/bin/sleep infinity";
        };
        before = [ { name = "gate"; when = { run = "touch /run/asked; while [ -e /run/gate ]; do sleep 0.1; done; false"; }; run = "true"; } ];
      };
    };
}`

// Ann's deploy breaks a service at night, and Bob, who has none of her reports, deals with it.
func TestAnIncident(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	flake := strings.Replace(incidentFlake, "PLATFORM", nixtest.Platform(), 1)
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, flake)
	deployer, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	commit := func(version string) { deployer(0, "printf "+version+" >version; git add .; git commit -qm v"+version) }
	deployer(0, "git init -q; git config user.name Ann; git config user.email ann@example.org")
	for _, version := range []string{"2", "3", "30"} {
		commit(version)
		deployer(0, "CI=true CI_JOB_URL=https://ci.example.org/"+version+" deploy-ssh apply --no-steps")
	}
	web(0, "touch /run/night; await 'systemctl is-failed -q shop'")
	deployer(0, "rm -r /root/.local/state/deploy-ssh/run-*; git config user.name Bob")

	deployer(7, "deploy-ssh status >/root/status || { code=$?; cat /root/status; exit $code; }", `an earlier deploy last changed shop.service: revision \w{8}, by Ann`, "also undoes 1 later deploy", `deploy-ssh rollback web --to \w{8}\n`)
	deployer(0, "deploy-ssh facts package name=libleaky", `system: 3\.0\.30\n`, `units: 3\.0\.2 in vault.service \(not installed\)\n`)
	deployer(0, "deploy-ssh facts package", `vault.service uses libleaky 3\.0\.2 \(now 3\.0\.30\)\n`, "deploy-ssh exec web .*systemctl restart vault.service\n")
	deployer(0, `eval "$(deploy-ssh facts package | sed -n 's/^ *restart  *//p')"; deploy-ssh facts package`, "no service uses a replaced package")
	deployer(0, "deploy-ssh facts package -v", "1 node answered in full")
	web(0, "rm /run/night")
	deployer(0, "deploy-ssh rollback web >/root/back 2>&1; cat /root/back; ! grep -q 'working again' /root/back", "has the same shop.service that has failed")
	deployer(0, `eval "$(sed -n 's/^ *roll back  *//p' /root/status)"`, `deploy-ssh freeze web --reason 'rolled back from \w{8}'`)
	deployer(0, `deploy-ssh freeze web --reason 'orders get "lost" $(id)'`, "web: frozen by Bob")
	commit("4")
	deployer(1, "deploy-ssh apply --overwrite --no-steps", `frozen by Bob .*: orders get "lost" \$\(id\)`, "deploy-ssh freeze web --lift")
	deployer(0, "deploy-ssh freeze --lift web", "lifted the freeze")
	deployer(0, "deploy-ssh history --hosts", `Bob +lift +lifted: web\n.* Bob +freeze +frozen: web\n +"orders get "lost" \$\(id\)"\n.* Bob +back to \w{8} +rolled back: web\n +"v2"\n`,
		`Ann \(CI\) +\w{8} +switched: web\n +"v3"\n`)
	deployer(0, "deploy-ssh history --hosts --json", `"ci":true,"link":"https://ci.example.org/30"`)
	if !tooltest.IsWeekly(t) {
		return
	}

	deployer(2, "deploy-ssh freeze", "name the nodes")
	deployer(0, "deploy-ssh freeze --lift web", "was not frozen")

	// The freeze comes after the deploy's probe, from a folder without a flake.
	web(0, "rm -f /run/asked; touch /run/gate")
	deployer(0, "(set +e; deploy-ssh apply; echo exit $?) >/root/late 2>&1 &")
	web(0, "await '[ -e /run/asked ]'")
	deployer(0, "cd /tmp; deploy-ssh freeze --target-host root@web --reason late")
	web(0, "rm /run/gate")
	deployer(0, "await 'grep -q ^exit /root/late'; cat /root/late", "refused", "frozen by .*: late", "exit 1")
	deployer(0, "deploy-ssh status --prometheus", `deploy_ssh_node_frozen\{node="web"\} 1`, `reason="late"`)
	deployer(1, "deploy-ssh plan", "frozen by .*: late")

	web(0, "echo damaged >/nix/var/deploy-ssh-freeze")
	deployer(1, "deploy-ssh boot web", "can't be read")
	deployer(0, "deploy-ssh freeze --lift web; deploy-ssh apply")
	deployer(0, "deploy-ssh history --hosts", `Bob +\w{8} +switched: web\n +"v4"\n.* Bob +lift .*\n.* freeze +frozen: web\n +"late"`)

	deployer(0, "deploy-ssh freeze web; deploy-ssh apply", "unchanged", "frozen by Bob")
	deployer(0, "git checkout -q HEAD~2")
	deployer(5, "deploy-ssh status", "outdated", `your checkout lacks its commit \w{8}`)
}
