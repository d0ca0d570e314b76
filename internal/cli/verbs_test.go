package cli

import (
	"strings"
	"testing"
)

// Whoever mistypes a verb may paste the advice, so that must not deploy.
func TestNoMistypedVerbLeadsToADeploy(t *testing.T) {
	for _, tt := range []struct{ args, want string }{
		{"generatons", `did you mean "generations"?`},
		{"statsu", `did you mean "status"?`},
		{"statsu --on web", `did you mean "status"?`},
		{".#nodes statsu", `did you mean "status"?`},
		{".#nodes status", "deploy-ssh status '.#nodes'"},
		{"ls", "deploy-ssh list"},
		{".#nodes diff", "deploy-ssh diff"},
		{"list-generations", "deploy-ssh generations"},
		{"gens", "deploy-ssh generations"},
		{"info", "deploy-ssh --help"},
		{"info --on web", "deploy-ssh --help"},
		{"health web", "deploy-ssh --help"},
	} {
		code, _, errs := run(t, strings.Fields(tt.args)...)
		if code != 2 || !strings.Contains(errs, tt.want) || strings.Contains(errs, "apply") || strings.Contains(errs, "write --on") {
			t.Errorf("%s: exit code %d; want %q:\n%s", tt.args, code, tt.want, errs)
		}
	}
}

// A node, a flake or an attribute can have the name of a verb.
func TestNamesLikeAVerb(t *testing.T) {
	for _, line := range []string{".#nodes --on generations", "--on generations .#nodes", "./generations", ".#generations", "apply generations -- -f fleet.nix"} {
		args := strings.Fields(line)
		cmd, _, _ := Root().Find(args)
		if err := Parse(args); err != nil || cmd.Name() == "generations" {
			t.Errorf("%s is a call of %s: %v", line, cmd.Name(), err)
		}
	}
}
