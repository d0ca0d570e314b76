package nix_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

func TestShortMapInTheLibrary(t *testing.T) {
	store := nixtest.New(t)
	const short = `{ defaults.ssh.user = "ops"; rollout.ask = true; web.ssh.port = 2222; }`
	checks := func(configurations string) string {
		return `builtins.isAttrs (lib.checks { outputs = { }; sourceInfo = { }; nodes = ` + short + `; nixosConfigurations = ` + configurations + `; })`
	}
	for expression, want := range map[string]string{
		`lib.mkNodes { nixosConfigurations.web = 1; nodes = ` + short + `; }`:        `{"defaults":{"ssh":{"user":"ops"}},"nodes":{"web":{"ssh":{"port":2222},"toplevel":1}},"rollout":{"ask":true}}`,
		`lib.mkNodes { nixosConfigurations.rollout = 1; nodes.rollout.host = "x"; }`: `"nodes":{"rollout":{"host":"x","toplevel":1}}`,
		`builtins.isAttrs (lib.checks ` + short + `)`:                                "true",
		checks(`{ web = abort "forced"; }`):                                          "true",
		checks(`{ }`):                                                                "there is no nixosConfigurations.web",
	} {
		got, err := eval(t, store, expression)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || (want == "true" && err != nil) {
			t.Errorf("%s: got %s\nwant %s", expression, got, want)
		}
	}
}
