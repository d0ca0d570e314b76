package cli

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/nixtest"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// run runs the program where neither Nix nor ssh can be found.
func run(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	t.Setenv("PATH", "/nonexistent")
	var out, err bytes.Buffer
	code = Run(context.Background(), Process{Args: args, Dir: emptyCheckout(t), Stdout: &out, Stderr: &err})
	return code, out.String(), err.String()
}

func TestMistakes(t *testing.T) {
	for _, tt := range []struct{ args, want string }{
		{"nodes", "without arguments lists the nodes"},
		{"switch --on web1", "write deploy-ssh apply --on web1 …"},
		{"apply boot --goal test", "write one goal"},
		{"eval -E x", "write nix eval"},
		{"fleet", "deploy-ssh plan ./fleet"},
		{"web", "deploy-ssh plan --on web\n"},
		{"@eu", "deploy-ssh plan --on @eu\n"},
		{"rollback db web.example.org", "deploy-ssh rollback --on db,web.example.org\n"},
		{"apply --on db web", "write --on db,web "},
		{"apply --on db web .#nodes", "write --on db,web "},
		{"exec --on db web -- uptime", "write --on db,web "},
		{"apply --exclude db web", "write --exclude db,web\n"},
		{"apply --on @eu --exclude db web", "with commas"},
		{"apply --on db --all", "--all with a selection"},
		{"apply --keep-result ./roots", "write --keep-result=./roots"},
		{"status web --untrusted", "deploy-ssh status --untrusted --on web\n"},
		{"web --untrusted=true", "deploy-ssh plan --untrusted --on web\n"},
		{"diff --untrusted", "deploy-ssh plan --untrusted"},
		{"apply --dry-run --untrusted", "deploy-ssh plan --untrusted"},
		{"--untrusted", "deploy-ssh check --untrusted\n"},
		{"-v", "the command is missing"},
		{"--all", "the command is missing"},
		{"--on web", "the command is missing"},
		{"-- --refresh", "the command is missing"},
		{"-- -f fleet.nix", "the command is missing"},
		{"secrets edti", `did you mean "edit"?`},
		{"aply --on web", `did you mean "apply"?`},
		{"chek", `did you mean "check"?`},
		{"chek .#nodes", `did you mean "check"?`},
		{"aply .#nodes", `did you mean "apply"?`},
		{"status nodes", `did you mean ".#nodes"?`},
		{".#nodes --confrim 1m", `unknown flag: --confrim; did you mean "--confirm"?`},
		{"status .#nodes --no-evl", `did you mean "--no-eval"?`},
		{"status .#nodes --reboot", "unknown flag: --reboot\n"},
		{".#nodes web1 web2", "write --on web1,web2 to select nodes"},
		{".#nodes .#more", "write one flake reference, not 2"},
		{".#nodes -x", "unknown shorthand flag: 'x'"},
	} {
		code, stdout, stderr := run(t, strings.Fields(tt.args)...)
		if code != verdict.ExitUsage || stdout != "" || !strings.Contains(stderr, tt.want) || !strings.Contains(stderr, "--help explains the command") {
			t.Errorf("deploy-ssh %s: exit code %d, want %d and %s:\n%s", tt.args, code, verdict.ExitUsage, tt.want, stderr)
		}
	}
	// Only Nix can judge these.
	for _, args := range []string{"apply", ".", "./fleet", "github:acme/fleet", "explain . web", "check web", "facts disk path=/var", "exec -- uptime", "rollback", "apply --keep-result", ".#nodes", ".#", "nodes -- --file fleet.nix", "check nodes web1 -- -f fleet.nix"} {
		if _, _, stderr := run(t, strings.Fields(args)...); !strings.Contains(stderr, "install nix and ssh on this machine") {
			t.Errorf("deploy-ssh %s: Nix was not called:\n%s", args, stderr)
		}
	}
}

func TestRefusedVerbKeepsItsNodes(t *testing.T) {
	const want = "deploy-ssh plan --untrusted ./fleet --on web\n"
	if _, _, stderr := run(t, "apply", "./fleet", "--on", "web", "--untrusted"); !strings.Contains(stderr, want) {
		t.Errorf("want %sin:\n%s", want, stderr)
	}
}

// The hint names the help that describes the mistaken flag or verb.
func TestHintOfHelp(t *testing.T) {
	for _, tt := range []struct{ args, want string }{
		{"chek", "hint: deploy-ssh --help"},
		{".#nodes --confrim 1m", "hint: deploy-ssh apply --help"},
		{".#nodes -x", "hint: deploy-ssh apply --help"},
		{".#nodes --goal swich", "hint: deploy-ssh apply --help"},
		{".#nodes --confirm 2", "write a number with its unit, such as 30s or 5m\ndeploy-ssh: hint: deploy-ssh apply --help"},
		{".#nodes -p", "hint: deploy-ssh apply --help"},
		{".#nodes --reboot --goal test", "hint: deploy-ssh apply --help"},
		{"rollback .#nodes --to web1", "write a whole number\ndeploy-ssh: hint: deploy-ssh rollback --help"},
		{"status .#nodes --no-evl", "hint: deploy-ssh status --help"},
		{"exec .#nodes", "hint: deploy-ssh exec --help"},
	} {
		if _, _, stderr := run(t, strings.Fields(tt.args)...); !strings.Contains(stderr, tt.want) {
			t.Errorf("deploy-ssh %s: want %s:\n%s", tt.args, tt.want, stderr)
		}
	}
}

// The program evaluates the map twice, but shows Nix's messages once.
func TestMissingFlakeIsReportedOnce(t *testing.T) {
	store := nixtest.New(t)
	const dir = "/etc" // below /tmp, the program would not let Nix search
	var stdout, stderr bytes.Buffer
	code := Run(t.Context(), Process{Args: []string{".#nodes"}, Env: store.Runner.Env, Dir: dir, Stdout: &stdout, Stderr: &stderr})
	if code != verdict.ExitUsage || strings.Count(stderr.String(), "searching up") > 1 || strings.Count(stderr.String(), "could not find a flake.nix") != 1 {
		t.Errorf("exit code %d:\n%s", code, &stderr)
	}
}
