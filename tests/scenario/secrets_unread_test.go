package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// Whatever fails here prints the host's secret.
const talkativeFlake = `{
  outputs = _:
    let
      inherit (import ./toplevels { }) mkToplevel;
      fails = "echo refused key; cat /run/deploy-ssh-secrets/token; exit 1";
      good = { toplevel = mkToplevel { name = "good"; }; secrets.token.file = "/root/token"; deploy.settleTime = "0s"; };
    in {
      first = mkToplevel { name = "first"; };
      good.web = good;
      byCommand.web = good // { secrets.token.command = [ "cat" "/root/token" ]; };
      check.web = good // { after = [ { name = "answers"; check.run = fails; within = "1s"; } ]; };
      fact.web = good // {
        facts.key.run = ''echo "\"$(cat /run/deploy-ssh-secrets/token)\""'';
        after = [ { name = "rotated"; check = { fact = "key"; equals = "new"; }; within = "1s"; } ];
      };
      step.web = good // { toplevel = mkToplevel { name = "step"; }; before = [ { name = "dump"; run = fails; } ]; };
      unit.web = good // {
        toplevel = mkToplevel {
          name = "unit";
          units."app.service" = { wantedBy = [ "multi-user.target" ]; text = "[Service]\nType=oneshot\nExecStart=/bin/sh -c '${fails}'\n"; };
        };
      };
      secretless.web = { inherit (good) toplevel; after = [ { name = "answers"; check.run = "echo refused key; exit 1"; within = "1s"; } ]; };
    };
}`

func TestUnreadSecretsAreNotQuoted(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, talkativeFlake)
	deployer := rigworld.Script(t, r.Deployer, rigworld.Flake)
	const secret, withheld = "quince-walrus-obelisk", "withheld;"
	deployer(0, "umask 077; echo "+secret+" >/root/token; deploy-ssh apply .#good")

	deployer(0, "! deploy-ssh apply .#check 2>&1", "refused key", "xxxxx")
	deployer(0, "! deploy-ssh apply .#secretless --no-secrets 2>&1", "refused key")
	for _, command := range []string{"plan .#check", "apply .#check", "apply .#fact", "apply .#step", "apply .#unit"} {
		for _, form := range []string{"-v", "--json"} {
			if out := deployer(0, "deploy-ssh "+command+" --no-secrets "+form+" 2>&1 || :", withheld); strings.Contains(out, secret) {
				t.Errorf("%s %s shows the secret:\n%s", command, form, out)
			}
		}
	}

	t.Log("a rollback runs no secret's command, so it can hide only a file's text")
	for nodes, mark := range map[string]string{"good": "xxxxx", "byCommand": withheld} {
		deployer(0, "deploy-ssh apply .#unit --accept-degraded; deploy-ssh apply .#good")
		if out := deployer(0, "deploy-ssh rollback .#"+nodes+" 2>&1 || :", mark); strings.Contains(out, secret) {
			t.Errorf("the rollback of %s shows the secret:\n%s", nodes, out)
		}
	}
	deployer(0, "grep -rq web ~/.local/state/deploy-ssh && ! grep -r "+secret+" ~/.local/state/deploy-ssh")
}
