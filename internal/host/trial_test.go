package host

import "testing"

func TestFactsAboutTrialBoots(t *testing.T) {
	read := func(fact string) Trial { return answering("trial " + fact).Trial }
	rows[Trial]{
		"an obstacle":         {read("obstacle signed"), Trial{Obstacle: "signed"}},
		"an encrypted disk":   {read("passphrase"), Trial{Passphrase: true}},
		"an old default":      {read("profile-cant-watch"), Trial{ProfileCantWatch: true}},
		"a fallback":          {read("was-fallback"), Trial{WasFallback: true}},
		"read-only variables": {read("no-efi-variables"), Trial{NoEFIVariables: true}},
	}.check(t)
}
