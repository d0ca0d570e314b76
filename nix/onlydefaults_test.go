package nix_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

func TestChecksOfAMapWithOnlyDefaults(t *testing.T) {
	store := nixtest.New(t)
	const flake = `outputs = { }; sourceInfo = { };`
	for given, problem := range map[string]string{
		`{ defaults.ssh.user = "ops"; }`: "",
		`{ ` + flake + ` nodes.defaults.ssh.user = "ops"; nixosConfigurations.web = abort "forced"; }`: "",
		`{ ` + flake + ` nodes.defaults.ssh.usr = "ops"; nixosConfigurations.web = { }; }`:             "unknown field",
		`{ ` + flake + ` nodes.defaults.ssh.user = "ops"; }`:                                           "there are no nodes",
		`{ ` + flake + ` nodes.rollout.ask = true; colmenaHive = abort "forced"; }`:                    "",
		`{ ` + flake + ` nodes.rollout.aks = true; deploy.nodes = abort "forced"; }`:                   "unknown field",
	} {
		_, err := eval(t, store, `builtins.isAttrs (lib.checks `+given+`)`)
		if (err == nil) != (problem == "") || (err != nil && !strings.Contains(err.Error(), problem)) {
			t.Errorf("%s: got the error %v, want %q", given, err, problem)
		}
	}
}
