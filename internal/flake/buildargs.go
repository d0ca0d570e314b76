package flake

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// BuildArgs is what the user's arguments for nix eval mean for a build, which nix-store runs with other flags.
type BuildArgs struct {
	// Options are settings of Nix, each a name and a value.
	Options [][2]string
	// Logs asks for the builders' output.
	Logs bool
	// Dropped are the flags that may concern a build, but that it doesn't get.
	Dropped []string
}

// evaluationFlags concern only an evaluation. Each has the number of its values.
var evaluationFlags = map[string]int{
	"-f": 1, "--file": 1, "--expr": 1, "-I": 1, "--include": 1, "--arg": 2, "--argstr": 2, "--arg-from-file": 2,
	"--override-input": 2, "--override-flake": 2, "--update-input": 1, "--inputs-from": 1,
	"--reference-lock-file": 1, "--output-lock-file": 1, "--commit-lock-file": 0, "--recreate-lock-file": 0,
	"--no-write-lock-file": 0, "--no-update-lock-file": 0, "--no-registries": 0,
	"--impure": 0, "--refresh": 0, "--show-trace": 0, "--accept-flake-config": 0,
}

// These are the settings of Nix that people write as flags. A switch can begin with "no-", and a list with "extra-".
var (
	commonSwitches = []string{
		"keep-going", "keep-failed", "fallback", "sandbox", "substitute", "builders-use-substitutes", "allow-import-from-derivation", "pure-eval", "warn-dirty",
	}
	commonLists  = []string{"substituters", "trusted-public-keys", "system-features", "experimental-features", "access-tokens"}
	commonValues = []string{"max-jobs", "cores", "builders", "max-silent-time", "timeout", "log-lines", "system", "extra-platforms", "netrc-file", "tarball-ttl"}
)

// IsNixFlag reports whether a long flag is known to work after --. Nix has more, but it rejects most flags that people guess.
func IsNixFlag(flag string) bool {
	return NixFlagValues(flag) >= 0
}

// settingsLimit bounds the question which settings Nix has.
const settingsLimit = time.Minute

// ReadBuildArgs finds the arguments that a build must get too. Every setting of Nix is also a flag, so it asks Nix
// about flags that it doesn't know.
func ReadBuildArgs(ctx context.Context, nix child.Runner, args []string) (BuildArgs, error) {
	settings := sync.OnceValues(func() (nixSettings, error) { return readNixSettings(ctx, nix) })
	var b BuildArgs
	for len(args) > 0 {
		flag := args[0]
		args = args[1:]
		values, onlyEvaluates := evaluationFlags[flag]
		switch {
		case onlyEvaluates, !strings.HasPrefix(flag, "-"):
		case flag == "-L", flag == "--print-build-logs":
			b.Logs = true
		case flag == "--offline":
			b.set("substitute", "false")
		case flag == "--option" && len(args) >= 2:
			b.set(args[0], args[1])
			values = 2
		case flag == "-j" && len(args) >= 1:
			b.set("max-jobs", args[0])
			values = 1
		case strings.HasPrefix(flag, "-j"):
			b.set("max-jobs", flag[len("-j"):])
		default:
			known, err := settings()
			if err != nil {
				return BuildArgs{}, err
			}
			values = b.takeSetting(known, flag, args)
		}
		args = args[min(values, len(args)):]
	}
	return b, nil
}

// takeSetting reads a flag such as --fallback, --no-sandbox or --extra-substituters, and returns the number of its values.
func (b *BuildArgs) takeSetting(known nixSettings, flag string, rest []string) int {
	name := strings.TrimPrefix(flag, "--")
	switch negated := strings.TrimPrefix(name, "no-"); {
	case known.isSwitch(name):
		b.set(name, "true")
	case known.isSwitch(negated):
		b.set(negated, "false")
	case len(rest) > 0 && (known.has(name) || known.has(strings.TrimPrefix(name, "extra-"))):
		b.set(name, rest[0])
		return 1
	default:
		b.Dropped = append(b.Dropped, flag)
	}
	return 0
}

func (b *BuildArgs) set(name, value string) {
	// With another system, this machine would try to run foreign builders instead of sending them to a remote one.
	if name == "system" {
		b.Dropped = append(b.Dropped, "--system")
		return
	}
	b.Options = append(b.Options, [2]string{name, value})
}

// nixSettings is the answer of nix show-config --json.
type nixSettings map[string]struct{ Value any }

func readNixSettings(ctx context.Context, nix child.Runner) (nixSettings, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, settingsLimit, fmt.Errorf("listing Nix's settings took longer than %v", settingsLimit))
	defer cancel()
	result, err := nix.Run(ctx, child.Command{Name: "nix", Subject: "nix show-config", Args: slices.Concat([]string{"show-config", "--json"}, evaluation.Features)})
	if err != nil {
		return nil, err
	}
	var settings nixSettings
	if err := json.Unmarshal(result.Stdout, &settings); err != nil {
		return nil, fmt.Errorf("the answer of nix show-config: %w", err)
	}
	return settings, nil
}

func (s nixSettings) has(name string) bool {
	_, found := s[name]
	return found
}

// isSwitch reports whether a setting's flag takes no value. sandbox has a third value, but its flags are switches.
func (s nixSettings) isSwitch(name string) bool {
	_, isBool := s[name].Value.(bool)
	return isBool || name == "sandbox"
}
