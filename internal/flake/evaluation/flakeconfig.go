package evaluation

import (
	"context"
	"encoding/json"
	"os"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

const acceptSetting = "accept-flake-config"

// readConfig turns the flake's nixConfig into pairs of a setting and its value. It imports flake.nix where it is, so that
// a path such as ./hook.sh leads into the flake.
const readConfig = `with builtins; let
  files = filter pathExists (fromJSON (getEnv "FLAKE_FILES")) ++ [ (` + lockedFlake + `) ];
  config = (import (head files)).nixConfig or { };
in map (name: [ name (let value = config.${name}; in if isBool value then toJSON value else toString value) ]) (attrNames config)`

// consent is what the user has allowed flakes to set. The rules are those of ConfigFile::apply in Nix's libflake/config.cc.
type consent struct {
	all bool
	// saved are the answers to Nix's questions, by setting and value.
	saved map[string]map[string]bool
}

// FlakeConfig returns those settings in the flake's nixConfig that Nix accepts. Nix applies them only to commands that name
// the flake, and a build names derivations. args are all arguments for Nix, in order, and env is its environment.
func (a *Answers) FlakeConfig(ctx context.Context, args, env []string) (settings [][2]string, err error) {
	allowed, err := a.consent(ctx, args, env)
	if err != nil || (!allowed.all && len(allowed.saved) == 0) {
		return nil, err
	}
	texts, err := a.flakeTexts(ctx)
	if err != nil || !strings.Contains(texts[0], "nixConfig") {
		return nil, err
	}
	files, err := json.Marshal(append([]string{}, a.source.flakes...))
	if err != nil {
		return nil, err
	}
	answer, err := a.ask(ctx, child.Command{
		Name: "nix", Subject: "reading the flake's nixConfig", Env: []string{a.lockedVariable(), "FLAKE_FILES=" + string(files)},
		Args: slices.Concat([]string{"eval", "--json"}, Features, a.options, []string{"--impure", "--no-restrict-eval", "--expr", readConfig}),
	})
	if err == nil {
		err = json.Unmarshal(answer, &settings)
	}
	return slices.DeleteFunc(settings, func(s [2]string) bool { return !allowed.all && !allowed.saved[s[0]][s[1]] }), err
}

func (a *Answers) consent(ctx context.Context, args, env []string) (c consent, err error) {
	settings := a.knownSettings
	if given := aboutAccepting(args); settings == nil || given != nil {
		asker := Answers{run: a.run, options: given}
		if settings, err = asker.settings(ctx); err != nil {
			return c, err
		}
	}
	accept := gjson.GetBytes(settings, acceptSetting)
	c.all = accept.Get("value").Type == gjson.True
	// Lix has the third value "ask", and ignores the saved answers without it.
	refusesAll := accept.Get("defaultValue").Str == "ask" && accept.Get("value").Type == gjson.False
	if saved, err := os.ReadFile(trustedSettings(env)); err == nil && !refusesAll {
		_ = json.Unmarshal(saved, &c.saved) // Nix reports a damaged file
	}
	return c, nil
}

// aboutAccepting returns the arguments that set [acceptSetting].
func aboutAccepting(args []string) (given []string) {
	for i, arg := range args {
		switch {
		case arg == "--"+acceptSetting, arg == "--no-"+acceptSetting:
			given = append(given, arg)
		case arg == "--option" && i+2 < len(args) && args[i+1] == acceptSetting:
			given = append(given, args[i:i+3]...)
		}
	}
	return given
}
