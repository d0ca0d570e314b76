package scenario_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// suggestedFlake has a map that asks. The test writes the arguments of its system.
const suggestedFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      given = import ./given.nix;
      system = name: toplevels.mkToplevel ({ inherit name; } // given);
    in {
      first = toplevels.mkToplevel { name = "first"; };
      asking = { rollout.ask = true; defaults.deploy.settleTime = "0s"; nodes.web.toplevel = system "web"; };
    };
}`

var suggestion = regexp.MustCompile(`(?m)^ +(retry|roll back|inspect|accept) +(deploy-ssh .*?)\r?$`)

// Each command that a failure suggests is pasted into a terminal, and must do what its label says.
//
//test:slow
func TestSuggestionsWork(t *testing.T) {
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, suggestedFlake)
	for i, tt := range []struct {
		call, fault, verdict string
		code                 int
		labels               string
	}{
		{"apply .#asking", `label = throw "typo";`, "eval-failed", 1, "retry"},
		{"apply .#asking", `faults.build = "fails";`, "build-failed", 1, "retry"},
		{"switch .#asking --all --report /dev/null/reports", `faults.preSwitchCheck = true;`, "refused", 1, "inspect retry"},
		{"apply .#asking", `faults.unit = "fails";`, "degraded", 4, "inspect roll back retry accept"},
		{"apply .#asking", `faults.activate = "fails";`, "activation-failed", 1, "roll back retry"},
		{"apply .#asking", `faults.loader = "fails";`, "unfinalized", 1, "retry"},
		{"apply .#asking --auto-rollback", `faults.unit = "fails";`, "returned", 1, "inspect retry accept"},
	} {
		t.Run(tt.call+" "+tt.verdict, func(t *testing.T) {
			deployer, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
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
			if line := lines["inspect"]; line != "" {
				typed(0, line, `web \| `)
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
