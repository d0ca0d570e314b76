package nix_test

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// The units of secrets.nix, through a module system.
func TestUnitsOfSecrets(t *testing.T) {
	dir := dirOf(t)
	text, err := eval(t, nixtest.New(t), `let
		lib = import `+dir+`/../tests/vm/stand-in/lib.nix;
		configure = secrets: (lib.evalModules {
			specialArgs = { inherit lib; pkgs.writeTextDir = name: value: { inherit name value; }; };
			modules = [ `+dir+`/secrets.nix { _module.freeformType = null; deploy-ssh = { inherit secrets; }; systemd.units."off.service".enable = false; } ];
		}).config;
		config = configure {
			db.neededBy = [ "app.service" "worker@.service" ];
			tls.neededBy = [ "app.service" ];
			idle.neededBy = [ "off.service" ];
			unused = { };
		};
	in {
		dropIns = builtins.listToAttrs config.systemd.packages;
		needed = config.environment.etc.deploy-ssh-secrets.text;
		inherit (config.systemd.targets.deploy-ssh-secrets) wants;
		early = config.systemd.services.deploy-ssh-secrets.unitConfig.DefaultDependencies == false;
		without = builtins.length (builtins.attrNames ((configure { unused = { }; }).systemd.services or { }));
	}`)
	type units struct {
		DropIns map[string]string
		Needed  string
		Wants   []string
		Early   bool
		Without int
	}
	var got units
	if err == nil {
		err = json.Unmarshal([]byte(text), &got)
	}
	if err != nil {
		t.Fatal(err)
	}
	const head, needs = "[Unit]\nWants=deploy-ssh-secrets.service\nAfter=deploy-ssh-secrets.service\n", "ConditionPathExists=/run/deploy-ssh-secrets/"
	want := units{
		DropIns: map[string]string{
			"lib/systemd/system/app.service.d/deploy-ssh-secrets.conf":              head + needs + "db\n" + needs + "tls\n",
			"lib/systemd/system/worker@.service.d/deploy-ssh-secrets-template.conf": head + needs + "db\n",
			"lib/systemd/system/off.service.d/deploy-ssh-secrets.conf":              head + needs + "idle\n",
		},
		Needed: "db tls\n", Wants: []string{"app.service", "off.service", "worker@.service"}, Early: true,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}
