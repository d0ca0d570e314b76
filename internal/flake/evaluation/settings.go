package evaluation

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// impureSettings change how Nix evaluates: with pure-eval false, getEnv reads the environment.
// A flake can set them in its nixConfig, and `nix config show` doesn't report that.
var impureSettings = []string{"pure-eval", "allow-unsafe-native-code-during-evaluation", "plugin-files"}

// checkFlake refuses a flake.nix that mentions one of these settings. They can only be constants there.
func checkFlake(text string) error {
	// In a quoted name Nix reads \- as -.
	text = strings.ReplaceAll(text, `\`, "")
	for _, setting := range impureSettings {
		if strings.Contains(text, setting) {
			return fmt.Errorf("flake.nix mentions the setting %s", setting)
		}
	}
	return nil
}

// checkSettings says why an evaluation under these settings of Nix can't be reused; nil when it can.
func checkSettings(answer []byte) error {
	var settings map[string]struct{ Value any }
	if err := json.Unmarshal(answer, &settings); err != nil {
		return fmt.Errorf("the settings of Nix: %w", err)
	}
	if pure, _ := settings["pure-eval"].Value.(bool); !pure {
		return errors.New("evaluation isn't pure (pure-eval)")
	}
	if native, _ := settings["allow-unsafe-native-code-during-evaluation"].Value.(bool); native {
		return errors.New("evaluation may run programs (allow-unsafe-native-code-during-evaluation)")
	}
	plugins := settings["plugin-files"].Value
	if list, isList := plugins.([]any); plugins != nil && (!isList || len(list) > 0) {
		return errors.New("there are Nix plugins (plugin-files)")
	}
	return nil
}

// repeatable are arguments of Nix with the number of their values. With these, the result of a pure
// evaluation still depends only on locked sources and settings. Any other argument turns the cache off.
var repeatable = map[string]int{
	"--option": 2, "--override-input": 2,
	"--no-write-lock-file": 0, "--no-update-lock-file": 0, "--no-registries": 0,
	"--accept-flake-config": 0, "--offline": 0,
	"--show-trace": 0, "--print-build-logs": 0, "-L": 0, "--verbose": 0, "-v": 0, "--quiet": 0,
}

// settingsIn returns the settings among arguments for Nix. The error names an argument that
// keeps the evaluation from being reused.
func settingsIn(args []string) ([]string, error) {
	var settings []string
	for i := 0; i < len(args); {
		values, ok := repeatable[args[i]]
		if !ok {
			return nil, fmt.Errorf("the argument %s for Nix", args[i])
		}
		next := i + 1 + values
		if next > len(args) {
			return nil, fmt.Errorf("the argument %s for Nix lacks a value", args[i])
		}
		if args[i] == "--option" || args[i] == "--accept-flake-config" {
			settings = append(settings, args[i:next]...)
		}
		i = next
	}
	return settings, nil
}

// nixEnvironment returns the variables that Nix itself reads, sorted.
func nixEnvironment(env []string) []byte {
	var own []string
	for _, entry := range env {
		if strings.HasPrefix(entry, "NIX_") || strings.HasPrefix(entry, "_NIX_") {
			own = append(own, entry)
		}
	}
	slices.Sort(own)
	return []byte(strings.Join(own, "\x00"))
}

// trustedSettings is the file in which Nix saves the user's answers about flakes' own settings.
func trustedSettings(env []string) string {
	if own := child.Getenv(env, "NIX_DATA_HOME"); own != "" {
		return filepath.Join(own, "trusted-settings.json")
	}
	data := cmp.Or(child.Getenv(env, "XDG_DATA_HOME"), filepath.Join(child.Getenv(env, "HOME"), ".local", "share"))
	return filepath.Join(data, "nix", "trusted-settings.json")
}
