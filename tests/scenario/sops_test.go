package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// The installer has the order and the words of sops-nix's. It waits for the restart and the reload, so it always loses the race.
// Each service copies the token to /run/NAME.has. "later" starts after the installer, and "steady" has a secret that never changes.
const sopsUnitFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      manifest = builtins.toFile "manifest.json" (builtins.toJSON { secrets = [
        { path = "/run/secrets/token"; reloadUnits = [ "proxy.service" ]; sopsFile = "/a.yaml"; }
        { path = "/run/secrets/fixed"; reloadUnits = [ ]; sopsFile = "/a.yaml"; }
      ]; });
      installer = builtins.toFile "install" ''
        if [ "$2" = foreign ]; then
          echo "sops-install-secrets: Imported /etc/ssh/ssh_host_ed25519_key as age key with fingerprint age1$(printf %058d 0)"
          echo "/bin/sops-install-secrets: failed to decrypt '/a.yaml': Error getting data key: 0 successful groups required, got 0"
          exit 1
        fi
        mkdir -p /run/secrets.d; new=$(mktemp -d -p /run/secrets.d)
        echo "$2" >$new/token; echo fixed >$new/fixed
        [ ! -e /run/secrets ] || { systemctl try-restart app steady; systemctl try-reload-or-restart proxy; }
        sleep 0.1; ln -sfn $new /run/secrets
      '';
      service = name: secret: more: let copy = "/bin/cp /run/secrets/${secret} /run/${name}.has"; in {
        wantedBy = [ "multi-user.target" ];
        text = "[Unit]\n${more}\n[Service]\nExecStartPre=${copy}\nExecStart=/bin/sleep 9999\nExecReload=${copy}\n";
      };
      node = token: restartStale: [ {
        name = "web";
        deploy = { inherit restartStale; settleTime = "0s"; };
        toplevel = mkToplevel {
          name = "web";
          units = {
            "sops-install-secrets.service" = {
              wantedBy = [ "sysinit-reactivation.target" ];
              text = "[Unit]\nDefaultDependencies=no\nBefore=sysinit-reactivation.target\n[Service]\nType=oneshot\nRemainAfterExit=yes\n"
                + "ExecStart=/bin/sh ${installer} ${manifest} ${token}\n";
            };
            "app.service" = service "app" "token" "";
            "proxy.service" = service "proxy" "token" "";
            "steady.service" = service "steady" "fixed" "";
            "later.service" = service "later" "token" "After=sops-install-secrets.service\nX-Restart-Triggers=${token}";
          };
        };
      } ];
    in {
      first = mkToplevel { name = "first"; };
      one = node "one" false;
      two = node "two" false;
      three = node "three" true;
      foreign = node "foreign" false;
    };
}
`

func TestSecretsThatAUnitInstalls(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, sopsUnitFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	const tokens = "cat /run/app.has /run/proxy.has /run/later.has | xargs"

	t.Log("a restart and a reload that come before the new value don't count")
	run(0, "deploy-ssh apply .#one")
	if out := run(0, "deploy-ssh apply .#two", `old secret /run/secrets/token: app.service, proxy.service\n`); strings.Contains(out, "secrets/fixed") {
		t.Errorf("an unchanged secret counts as old:\n%s", out)
	}
	web(0, tokens, "one one two")

	t.Log("a later reload counts")
	web(0, "systemctl reload proxy")
	run(5, "deploy-ssh status .#two --json", `"stale":\[\{"unit":"app.service",[^}]*\}\]`)

	t.Log("restartStale finishes a rotation")
	run(0, "deploy-ssh apply .#three")
	web(0, tokens, "three three three")

	t.Log("a file that isn't encrypted for the host has a cause and a remedy")
	run(4, "deploy-ssh apply .#foreign", "sops-nix can't decrypt /a.yaml", "sops updatekeys", "age10{58}")
	if out := run(0, "deploy-ssh report --brief", "sops-nix can't decrypt"); strings.Contains(out, "data key") {
		t.Errorf("the notification quotes the host's log:\n%s", out)
	}
}
