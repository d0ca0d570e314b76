package cli

import (
	"cmp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// These command lines fail before Nix is called.
func TestCommandLineMistakes(t *testing.T) {
	for _, tt := range []struct{ args, want string }{
		{"nodes", "deploy-ssh list"},
		{"test --on web1", "deploy-ssh apply --goal test --on web1\n"},
		{"apply boot --goal test", "conflicts with --goal test"},
		{"apply boot test", "both goals"},
		{"switch web --goal boot", "conflicts with --goal boot"},
		{"eval -E x", "nix eval"},
		{"fleet", "deploy-ssh plan ./fleet"},
		{"web", "deploy-ssh plan web\n"},
		{"@eu", "deploy-ssh plan @eu\n"},
		{".#nodes web1 web2", "deploy-ssh plan '.#nodes' web1 web2\n"},
		{"apply --exclude db web", "--exclude db,web\n"},
		{"apply @eu --exclude=db web", "--exclude db,web\n"},
		{"rollback --on @eu --exclude db . web", "--exclude db,web\n"},
		{"exec --exclude db web -- uptime", "--exclude db,web\n"},
		{"switch app --replace db web", "--replace db,web\n"},
		{"apply --on db --all", "--all"},
		{"apply db --all", "--all"},
		{"apply --keep-result ./roots", "--keep-result=./roots"},
		{"build --keep-result roots", "--keep-result=roots"},
		{"apply web --reboot needed", "--reboot=needed"},
		{"apply --auto-rollback false", "--auto-rollback=false"},
		{"apply --auto-rollback false", "--auto-rollback=false"},
		{"apply web,", "selects nothing"},
		{"apply !db", "--exclude"},
		{"apply web --plan x", "the plan names its map and its nodes"},
		{"switch --flake web", "--flake"},
		{"switch --flake . ../other", "one flake reference"},
		{"apply --ask --yes", "--ask and --yes"},
		{"apply --markdown --json", "--markdown and --json"},
		{"apply network.nix", "morph"},
		{"ssh", "name the node"},
		{"ssh web uptime", "deploy-ssh ssh web -- uptime"},
		{"web --untrusted=true", "deploy-ssh plan --untrusted web\n"},
		{"apply --dry-run --untrusted", "deploy-ssh plan --untrusted"},
		{"status web --ask-sudo-password --untrusted", "--ask-password can't be used with --untrusted"},
		{"--untrusted", "deploy-ssh check --untrusted\n"},
		{"-v", "the command is missing"},
		{"--all", "the command is missing"},
		{"--on web", "the command is missing"},
		{"-- --refresh", "the command is missing"},
		{"-- -f fleet.nix", "the command is missing"},
		{"secrets edti", `did you mean "edit"?`},
		{"aply --on web", `did you mean "apply"?`},
		{"rollback web --dry-run", "rollback --ask"},
		{"plan --rollback", "rollback --ask"},
		{"chek", `did you mean "check"?`},
		{"chek .#nodes", `did you mean "check"?`},
		{"aply .#nodes", `did you mean "apply"?`},
		{"status nodes", `did you mean ".#nodes"?`},
		{".#nodes --confrim-timeout 1m", `unknown flag: --confrim-timeout; did you mean "--confirm-timeout"?`},
		{"status .#nodes --no-evl", `did you mean "--no-eval"?`},
		{"status .#nodes --reboot", "unknown flag: --reboot\n"},
		{".#nodes .#more", "one flake reference"},
		{".#nodes -x", "unknown shorthand flag: 'x'"},
	} {
		code, stdout, stderr := run(t, strings.Fields(tt.args)...)
		hasRemedy := strings.Contains(stderr, " --help") || strings.Contains(stderr, "\n  ")
		if code != verdict.ExitUsage || stdout != "" || !strings.Contains(stderr, tt.want) || !hasRemedy {
			t.Errorf("deploy-ssh %s: exit code %d, want %d and %s:\n%s", tt.args, code, verdict.ExitUsage, tt.want, stderr)
		}
	}
}

// Only Nix can judge these command lines.
func TestCommandLinesThatReachNix(t *testing.T) {
	for _, args := range []string{
		"apply", ".", "./fleet", "github:acme/fleet", ".#nodes", ".#", "rollback", "exec -- uptime", "explain . web", "check web",
		"facts disk path=/var", "facts --exclude db os", "check --exclude db web", "apply --exclude db boot", "apply --exclude db .#nodes",
		"apply --keep-result", "apply web --keep-result", "apply --reboot web", "nodes -- --file fleet.nix", "check nodes web1 -- -f fleet.nix",
	} {
		if _, _, stderr := run(t, strings.Fields(args)...); !strings.Contains(stderr, "install nix") {
			t.Errorf("deploy-ssh %s: Nix was not called:\n%s", args, stderr)
		}
	}
}

func TestUntrustedSuggestionKeepsTheNodes(t *testing.T) {
	for args, want := range map[string]string{
		"apply ./fleet --on web --untrusted": "deploy-ssh plan --untrusted ./fleet --on web\n",
		"switch web db --untrusted":          "deploy-ssh plan --untrusted web db\n",
		"ssh web --untrusted":                "deploy-ssh plan --untrusted web\n",
	} {
		if _, _, stderr := run(t, strings.Fields(args)...); !strings.Contains(stderr, want) {
			t.Errorf("%s: want %sin:\n%s", args, want, stderr)
		}
	}
}

// An alias sets the flag that it stands for, and suggested commands repeat that flag once.
func TestFlagAliases(t *testing.T) {
	root := Root()
	for name, others := range flagAliases {
		found := false
		for _, cmd := range root.Commands() {
			f := cmd.Flags().Lookup(name)
			for _, other := range others {
				if f == nil {
					break
				}
				found, f.Changed = true, false
				err := cmd.Flags().Set(other, cmp.Or(f.NoOptDefVal, cmp.Or(f.DefValue, "0")))
				if err != nil || !f.Changed || givenValues(cmd.Flags().Lookup(other)) != nil {
					t.Errorf("%s --%s doesn't stand for --%s: %v", cmd.Name(), other, name, err)
				}
			}
		}
		if !found {
			t.Errorf("no verb has --%s", name)
		}
	}
}
