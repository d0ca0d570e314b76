package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nixtest"
)

// suggestedLine returns the arguments of the command that an error suggests on a line of its own.
func suggestedLine(stderr string) string {
	_, line, _ := strings.Cut(stderr, "\n  deploy-ssh ")
	line, _, _ = strings.Cut(line, "\n")
	return strings.ReplaceAll(line, "'", "")
}

func TestTranslation(t *testing.T) {
	for line, want := range map[string]string{
		"test web1 db -p 2":                 "apply --goal test web1 db --parallel 2",
		"test --flake .#web":                "apply --goal test --flake .#web",
		"test --flake .":                    "apply --goal test --flake . --local",
		"upload-keys --on @eu":              "secrets --on @eu",
		"machines update web":               "apply .#clan web",
		"machines list":                     "list .#clan",
		"switch --rollback":                 "rollback --local",
		"boot web --rollback":               "rollback --goal boot web",
		"dry-build web":                     "build --dry-run web",
		"apply build web --dry-run":         "build --dry-run web",
		"apply switch web --dry-run":        "plan web",
		"apply -f ops/hive.nix --on web":    "apply ops/hive.nix --on web",
		"apply -f ops/flake.nix":            "apply ./ops",
		"switch -A web":                     "switch web --local -- --file default.nix",
		"plan -I nixpkgs=/src -- --refresh": "plan -- -I nixpkgs=/src --refresh",
		"exec --file a.nix -- uptime":       "exec --nix-arg=--file --nix-arg=a.nix -- uptime",
		"logs --file a.nix -f":              "logs --follow -- --file a.nix",

		"switch --flake .#web --fast --target-host ann@h --ask-sudo-password -s -k": "switch --flake .#web --target-host ann@h --ask-password --substitute-on-destination --sudo -- --keep-going",
		"--fast boot --flake -c work":                                                  "boot --flake /etc/nixos --specialisation work --local",
		"dry-activate --flake .#":                                                      "apply --goal dry-activate --flake . --local",
		"os switch . -H web --target-host ann@h -s work -d never":                      "switch . --target-host ann@h --specialisation work --on web --sudo",
		"os boot -H web -n -a":                                                         "plan --on web --local --goal boot",
		"apply test web --dry-run":                                                     "plan web --goal test",
		"-sk .#web.system --auto-rollback false -- --impure":                           "apply .#web.system --keep-result --auto-rollback=false -- --impure",
		"--targets .#a .#b --confirm-timeout 60 --magic-rollback true":                 "apply . --confirm-timeout 60s --on a,b",
		".#a --confirm-timeout 60 --magic-rollback false":                              "apply .#a --confirm-timeout 0",
		".#a --dry-activate --boot --magic-rollback true":                              "apply .#a --goal dry-activate",
		".#a -k --remote-build --hostname h":                                           "apply .#a --build-on-target --target-host h",
		".#a --groups eu us -s":                                                        "apply . --on a&@eu,a&@us",
		"--skip-checks --groups eu us":                                                 "apply --groups eu,us",
		"--color never apply --on @eu --nix-option substituters https://cache.invalid": "apply --on @eu --option substituters=https://cache.invalid",

		"machines delete web":                     "",
		"status web --rollback":                   "",
		"switch web --rollback --dry-run":         "",
		"--attr web":                              "",
		"switch --flake . --attr web":             "",
		"test web --option access-tokens secret":  "",
		"switch web --rollback --password secret": "",
	} {
		code, _, errs := call(t, nil, strings.Fields(line)...)
		if got := suggestedLine(errs); code != 2 || got != want || strings.Contains(errs, " …") != (want == "") {
			t.Errorf("%s: exit code %d, suggests %q, want %q\n%s", line, code, got, want, errs)
		}
	}
}

func TestNoSuggestionDoesMoreThanTheOriginal(t *testing.T) {
	for line, want := range map[string]string{
		"--targets .#a ../other#b":                  "one run deploys one flake",
		".#a -s --profile-user ann":                 "--profile-user",
		"switch web --fast --profile-name test":     "--profile-name",
		"apply --tagged eu --fast":                  "--on @TAG",
		"apply --fast --exclude db web":             "--fast",
		"switch --fast --ask-password hunter2":      "takes no value",
		"switch --fast --ask-password=hunter2":      "--fast",
		"apply -auto-approve":                       "two dashes",
		"web --skip-checks":                         "--skip-checks",
		"switch web --fast --frobnicate":            "--fast",
		"apply web --dry-run --retry-failed":        "--dry-run",
		"switch -I nixos-config=c.nix --upgrade":    "unknown",
		"switch --fast --flake https://a:b@h/x#web": "--fast",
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
		isForFlakes := row.Kind == peers.Verb && !row.Shared && isCommand(row) && !regexp.MustCompile(`clan|--local|explain`).MatchString(row.Ours)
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
	f.says(t, "build -- --file system.nix", 2, "can be the command or the map's attribute")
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
