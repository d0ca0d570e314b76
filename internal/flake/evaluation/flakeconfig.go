package evaluation

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
)

// configOf turns the nixConfig of a flake.nix into pairs of a setting and its value.
const configOf = `flake: with builtins; let config = flake.nixConfig or { }; in
  map (name: [ name (let value = config.${name}; in if isBool value then toJSON value else toString value) ]) (attrNames config)`

// FlakeConfig returns the settings in the flake's nixConfig. Nix applies them only to commands that name the flake, and a
// build names derivations.
func (a *Answers) FlakeConfig(ctx context.Context) (settings [][2]string, err error) {
	texts, err := a.flakeTexts(ctx)
	if err != nil {
		return nil, err
	}
	answer, err := a.ask(ctx, child.Command{
		Name: "nix", Subject: "reading the flake's nixConfig",
		Args: slices.Concat([]string{"eval", "--json"}, Features, []string{"--apply", configOf, "--expr", texts[0]}),
	}, nil)
	if err == nil {
		err = json.Unmarshal(answer, &settings)
	}
	return settings, err
}
