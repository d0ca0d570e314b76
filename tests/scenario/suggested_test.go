package scenario_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
	"github.com/deploy-ssh/deploy-ssh/tests/toplevels"
)

// suggestedFlake has one system in a map that asks, in other tools' maps, and as the deployer's own configuration. The test writes
// the arguments of that system, and the node's settings in their attribute node.
const suggestedFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      given = import ./given.nix;
      toplevel = toplevels.mkToplevel ({ name = "web"; } // removeAttrs given [ "node" ]);
      configuration = more: { options = { }; config = { system.build = { inherit toplevel; }; } // more; };
    in {
      first = toplevels.mkToplevel { name = "first"; };
      asking = { rollout.ask = true; defaults.deploy.settleTime = "0s"; nodes.web = { inherit toplevel; } // given.node or { }; };
      nixosConfigurations.deployer = configuration { };
      colmenaHive = {
        __schema = "v0.5";
        nodes.web = configuration { deployment = { targetHost = "web"; targetUser = "root"; }; };
      };
      clan = {
        clanInternals = { };
        inventory.machines.web.deploy.targetHost = "root@web";
        nixosConfigurations.web = configuration { clan.core = { vars.settings = { }; networking.buildHost = null; }; };
      };
    };
}`

var suggestion = regexp.MustCompile(`(?m)^ +(retry|roll back|inspect|accept) +((?:[A-Z_]+=\S+ )*deploy-ssh .*?)\r?$`)

// Each command that a failure suggests is pasted into a terminal, and must do what its label says.
func TestSuggestionsWork(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, suggestedFlake)
	for path, f := range toplevels.HostFiles() {
		if err := r.Deployer.WriteFile(t.Context(), path, []byte(f.Content), f.Mode); err != nil {
			t.Fatal(err)
		}
	}
	rigworld.Script(t, r.Deployer, rigworld.Flake)(0, toplevels.InstallFirst+` "$(nix build --no-link --print-out-paths .#first)"`)
	const local = "switch --local --ask --settle-time 0"
	for i, tt := range []struct {
		call, fault, verdict string
		code                 int
		labels               string
	}{
		{"apply .#asking", `label = throw "typo";`, "eval-failed", 1, "retry"},
		{"switch .#asking --all --report /dev/null/reports", `faults.preSwitchCheck = true;`, "refused", 1, "inspect retry"},
		{"apply .#asking", `faults.unit = "fails";`, "degraded", 4, "inspect roll back retry accept"},
		{"apply .#asking --auto-rollback", `faults.unit = "fails";`, "returned", 1, "inspect retry accept"},
		{"apply .#asking web.system", `faults.unit = "fails"; node.profiles.app.package = builtins.toFile "app" "not ready";`, "degraded", 4, "inspect roll back retry accept"},
		{"apply .#colmenaHive --settle-time 0", `faults.unit = "fails";`, "degraded", 4, "inspect roll back retry accept"},
		{"apply .#clan --settle-time 0", `faults.unit = "fails";`, "degraded", 4, "inspect roll back retry accept"},
		{local, `faults.build = "fails";`, "build-failed", 1, "retry"},
		{local, `faults.unit = "fails";`, "degraded", 4, "inspect roll back retry accept"},
	} {
		t.Run(tt.call+" "+tt.verdict, func(t *testing.T) {
			if tt.call != "apply .#asking" {
				tooltest.Weekly(t)
			}
			target := r.Host("web")
			if tt.call == local {
				target = r.Deployer
			}
			deployer, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, target, "/")
			typed := func(code int, line string, patterns ...string) string {
				t.Helper()
				answer := `await 'grep -qE "\[y/N\]|^Script done" /root/screen' >&2; echo y`
				call := shell.Line("stty cols 200; CI= TERM=dumb " + line)
				return deployer(code, "rm -f /root/screen; { "+answer+"; } | script -efc "+call+" /root/screen", patterns...)
			}
			const runs = "readlink -f /run/current-system"
			before := web(0, runs)
			deployer(0, "echo "+shell.Line("{ "+tt.fault+" }")+" >given.nix")
			var labels []string
			lines := map[string]string{}
			for _, found := range suggestion.FindAllStringSubmatch(typed(tt.code, "deploy-ssh "+tt.call), -1) {
				labels, lines[found[1]] = append(labels, found[1]), found[2]
			}
			want(t, "labels", strings.Join(labels, " "), tt.labels)
			if !strings.Contains(tt.call, "--report") {
				deployer(0, "deploy-ssh report --json", `"verdict":"`+tt.verdict+`"`)
			}
			if strings.Contains(tt.call, "web.system") {
				has(t, lines["accept"], "web.system")
			}
			if line := lines["inspect"]; line != "" {
				typed(0, line, target.Name+` \| `)
			}
			if line := lines["roll back"]; line != "" {
				typed(0, line)
				want(t, "after "+line, web(0, runs), before)
			}
			label := fmt.Sprint("fixed", i)
			deployer(0, `echo '{ label = "`+label+`"; }' >given.nix`)
			typed(0, lines["retry"])
			web(0, "cat /run/current-system/nixos-version /nix/var/nix/profiles/system/nixos-version", label+`\s*`+label)
		})
	}
}
