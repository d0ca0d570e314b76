package diagnosis

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// With userborn or sysusers, these units install the secrets of sops-nix and agenix.
const sopsUnit, agenixUnit = "sops-install-secrets", "agenix-install-secrets"

// toExplain returns the first few of some failed units. Those two come first, because the others may only lack their secrets.
func toExplain(units []string) []string {
	installers := lists.Filter(units, func(unit string) bool {
		return strings.HasPrefix(unit, sopsUnit) || strings.HasPrefix(unit, agenixUnit)
	})
	return append(installers, lists.Without(units, installers)...)[:min(len(units), mostUnits)]
}

// undecrypted returns the cause and the remedy, if a unit's output shows that sops-nix or agenix can't decrypt.
func undecrypted(unit string, output []string) verdict.Undecrypted {
	u := verdict.SopsUndecrypted(output)
	isAgeError := func(line string) bool {
		return strings.HasPrefix(line, "age: error: ") || strings.HasPrefix(line, "Error: ")
	}
	if i := slices.IndexFunc(output, isAgeError); i >= 0 && strings.HasPrefix(unit, agenixUnit) {
		u = verdict.Undecrypted{Cause: "agenix can't decrypt a secret", Remedy: verdict.AgenixRemedy, Lines: output[i : i+1]}
	}
	return u
}
