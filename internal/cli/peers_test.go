package cli

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestFlagsOfOthers(t *testing.T) {
	for _, tt := range []struct{ args, want string }{
		{"plan --keep-going", "deploy-ssh plan -- --keep-going\n"},
		{"plan --extra-substituters x", "deploy-ssh plan -- --extra-substituters x\n"},
		{"plan --override-flake a b", "flags for Nix go after --"},
		{"switch web --dry", "write:\n  deploy-ssh plan web\n"},
		{"switch web -n", "write:\n  deploy-ssh plan web\n"},
		{"rollback web -n", "rollback --ask"},
		{"gc web --dry", "use --dry-run"},
		{"build web --no-nom", "dropped --no-nom: "},
		{"build web --log-format bar", "use -L"},
		{"info web", "deploy-ssh status NODE"},
		{".#nodes --magic-rollback false", "--confirm-timeout 0\n"},
		{"status .#nodes --magic-rollback", "--confirm-timeout 2m"},
		{"test", `unknown command "test", known from nixos-rebuild, colmena, wire and morph; write:` + "\n  deploy-ssh apply --goal test --local\n"},
		{"repl", "write nix repl"},
		{"exec --ask", "--ask-password"},
		{"apply -i", "--ask"},
		{"apply push --ask", "with --goal push"},
		{"secrets --yes", "never asks"},
		{"apply --tag eu", "--on @eu"},
		{"-s .#web", "write:\n  deploy-ssh apply '.#web'\n"},
		{"push .#nodes", "--goal push"},
	} {
		code, stdout, stderr := run(t, strings.Fields(tt.args)...)
		if code != verdict.ExitUsage || stdout != "" || !strings.Contains(stderr, tt.want) {
			t.Errorf("deploy-ssh %s: exit code %d, want %d and %s:\n%s", tt.args, code, verdict.ExitUsage, tt.want, stderr)
		}
	}
}

func TestNoHintLeadsToAnotherError(t *testing.T) {
	for args, deadEnd := range map[string]string{
		"plan --frobnicate":       "after --",
		"apply --no-timeout":      "after --",
		"build --repair":          "after --",
		"exec --frobnicate -- ls": "--nix-arg",
		"ssh web -n":              "deploy-ssh plan",
		"frobnicate web":          "plan frobnicate",
	} {
		code, _, stderr := run(t, strings.Fields(args)...)
		if code != verdict.ExitUsage || strings.Contains(stderr, deadEnd) {
			t.Errorf("deploy-ssh %s: exit code %d, and it must not suggest %q:\n%s", args, code, deadEnd, stderr)
		}
	}
}

// The flags, verbs and variables that the table of other tools recommends exist.
func TestOursExists(t *testing.T) {
	root := newRoot(Process{Stdout: &bytes.Buffer{}, Stderr: &bytes.Buffer{}})
	flags := map[string]bool{}
	var verbs []string
	for _, cmd := range append([]*cobra.Command{root}, root.Commands()...) {
		verbs = append(verbs, cmd.Name())
		cmd.Flags().VisitAll(func(f *pflag.Flag) { flags["--"+f.Name] = true })
	}
	keys := []string{}
	for _, k := range settings.Keys {
		keys = append(keys, k.Name)
	}
	for _, r := range peers.Table() {
		words := strings.Fields(r.Ours)
		if len(words) > 1 && words[0] == "deploy-ssh" && !slices.Contains(words, "--") && !slices.Contains(verbs, words[1]) {
			t.Errorf("%s %s: %s: no such verb", r.Kind, r.Theirs, r.Ours)
		}
		for i, word := range words {
			if word == "--" || strings.HasPrefix(word, "--file") && i > 0 {
				continue
			}
			if name, _, _ := strings.Cut(word, "="); strings.HasPrefix(word, "--") && !flags[name] {
				t.Errorf("%s %s: %s: no such flag", r.Kind, r.Theirs, r.Ours)
			}
			if strings.HasPrefix(word, "DEPLOY_SSH_") && !slices.Contains(keys, word) {
				t.Errorf("%s %s: %s: no such variable", r.Kind, r.Theirs, r.Ours)
			}
		}
		if r.Kind == peers.Verb && slices.Contains(verbs, r.Theirs) != r.Shared {
			t.Errorf("the verb %s must be marked as shared exactly if it is ours as well", r.Theirs)
		}
	}
}
