package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

// suggestedLine returns the arguments of the command that an error suggests on a line of its own.
func suggestedLine(stderr string) string {
	command := offered.FindStringSubmatch(stderr)
	if command == nil {
		return ""
	}
	return strings.ReplaceAll(command[3], "'", "")
}

// Package pasted has the table of offers. This is about how errors show them.
func TestTheOfferIsTheLastLine(t *testing.T) {
	for line, want := range map[string]string{
		"test web1 db -p 2":                "deploy-ssh apply --goal test web1 db --parallel 2",
		"switch web --no-build-nix":        "deploy-ssh switch web",
		"switch --flake":                   "deploy-ssh switch --flake . --local",
		"switch web --confirm-timeout 60":  "deploy-ssh switch web --confirm-timeout 60s",
		"boot web --ask-password --no-net": "deploy-ssh boot web --ask-password --offline",
		"--skip-checks":                    "deploy-ssh apply --max-failures 0",
		"--targets .#b .#a":                "deploy-ssh apply '.#b' && deploy-ssh apply '.#a'",
		"--untrusted":                      "deploy-ssh check --untrusted",
	} {
		code, _, errs := call(t, nil, strings.Fields(line)...)
		if code != 2 || !strings.HasSuffix(errs, "\n  "+want+"\n") || strings.Contains(errs, "--help") {
			t.Errorf("%s: exit code %d, want %s at the end:\n%s", line, code, want, errs)
		}
	}
}

func TestFlagsForWhatWeAlwaysDo(t *testing.T) {
	for _, line := range []string{"switch web --fast", "boot web --no-reexec", "apply --skip-checks", "build --fast", "plan --no-reexec"} {
		args := strings.Fields(line)
		if err := Parse(args); err != nil {
			t.Errorf("%s: %v", line, err)
		}
		if _, help, _ := call(t, nil, args[0], "--help", "all"); strings.Contains(help, args[len(args)-1]) {
			t.Errorf("%s: help shows the flag", line)
		}
	}
	for _, line := range []string{"switch web --no-build-nix", "apply -s", "status --fast"} {
		if Parse(strings.Fields(line)) == nil {
			t.Errorf("%s is accepted", line)
		}
	}
}

func TestNoSuggestionDoesMoreThanTheOriginal(t *testing.T) {
	for line, want := range map[string]string{
		"--targets .#a .#b --groups eu":               "for each target",
		".#a -s --profile-user ann":                   "--profile-user",
		".#a --sudo doas":                             "--elevate",
		".#a --ssh-opts=-Lx":                          "no option for ssh's -L",
		"switch web --no-net --profile-name test":     "--profile-name",
		"apply --tagged eu --no-net":                  "--on @TAG",
		"apply --no-net --exclude db web":             "--no-net",
		"switch --no-net --ask-password hunter2":      "takes no value",
		"switch --no-net --ask-password=hunter2":      "--no-net",
		"apply -no-secrets":                           "two dashes",
		"web --skip-checks":                           "not a command",
		"switch web --no-net --frobnicate":            "--no-net",
		"apply web --dry-run --retry-failed":          "--dry-run",
		"switch -I nixos-config=c.nix --upgrade":      "unknown",
		"switch --no-net --flake https://a:b@h/x#web": "--no-net",
		"machines delete web":                         " …",
		"test web --option access-tokens hunter2":     " …",
	} {
		code, _, errs := call(t, nil, strings.Fields(line)...)
		if code != 2 || suggestedLine(errs) != "" || strings.Contains(errs, "hunter2") || !strings.Contains(errs, want) {
			t.Errorf("%s: exit code %d, want no command and %q:\n%s", line, code, want, errs)
		}
	}
}

// Each command that the hint for another tool's word suggests is run. It must take the node web, and no other.
func TestSuggestionsForOtherToolsWork(t *testing.T) {
	t.Parallel()
	f := newFleetOnPaper(t, `{ nodes = { web = node "web"; db = node "db"; }; }`)
	for name, text := range map[string]string{
		"nixos/default.nix": `{ name ? import <nixos-config> }: { options = { }; config = { networking.hostName = name;
			system.build.toplevel = derivation { inherit name; system = "` + nixtest.Platform() + `"; builder = "/bin/sh"; args = [ "-c" "echo >$out" ]; }; }; }`,
		"configuration.nix": `"web"`,
		"system.nix":        `rec { web = import ./nixos { name = "other"; }; build = web; hosts = { inherit web; }; nodes = { inherit web; db = web; }; }`,
		"one.nix":           `import ./nixos { name = "web"; }`,
	} {
		path := filepath.Join(f.dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	lines := []string{
		"switch --attr web --file system.nix --target-host h.invalid",
		"test -A hosts.web --target-host h.invalid",
		"boot --file one.nix --target-host h.invalid",
		"switch -I nixpkgs=. -I nixos-config=configuration.nix --target-host h.invalid",
		"apply web --file system.nix", "logs --attr web nginx",
		"apply keys --on web", "switch web --rollback", "switch web --dry-run",
	}
	for _, row := range peers.Table() {
		isForFlakes := row.Kind == peers.Verb && !row.Shared && row.IsCommand() && !regexp.MustCompile(`clan|--local|explain`).MatchString(row.Ours)
		if isForFlakes {
			lines = append(lines, row.Theirs+" web")
		}
	}
	for _, line := range lines {
		_, _, errs, contacted := f.run(t, nil, line+" --json")
		pasted := suggestedLine(errs)
		if pasted == "" || contacted {
			t.Errorf("%s: no suggestion, or contacted a host (%v):\n%s", line, contacted, errs)
			continue
		}
		code, out, errs, _ := f.run(t, nil, pasted)
		if taken := " " + takenBy(out); !strings.HasSuffix(taken, " web") || code == 2 || strings.Contains(out, "eval-failed") {
			t.Errorf("%s suggests %s, which took %q:\n%s%s", line, pasted, taken, out, errs)
		}
	}
	f.says(t, "build -- --file system.nix", 0, "2 nodes built")
	f.says(t, "plan wbe -- --file system.nix", 2, "the first argument is the attribute")
}

func TestNoFlagShowsAnErrorOfGo(t *testing.T) {
	ofGo := regexp.MustCompile(`strconv|time: |parse error|invalid syntax|EOF`)
	for _, cmd := range Root().Commands() {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			for _, value := range []string{"yes", "", `a"b`, "1.5", "99999999999999999999"} {
				err := cmd.Flags().Set(f.Name, value)
				if err != nil && ofGo.MatchString(flagError(cmd, err).Error()) {
					t.Errorf("%s: %v", cmd.Name(), flagError(cmd, err))
				}
			}
		})
	}
}
