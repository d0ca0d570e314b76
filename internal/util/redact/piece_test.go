package redact

import (
	"strings"
	"testing"
)

// Every piece without an anchor costs a search of its own in each line of output.
func TestUsualSecretsAreFoundByTheirAnchors(t *testing.T) {
	for name, secret := range map[string]string{
		"a password":                          "a-Zq81-x",
		"a token":                             strings.Repeat("Zq81Xw92", 9),
		"a long password with symbols":        "-/-" + strings.Repeat("a1/", 20) + "Zq81Xw92",
		"one with letters only in the middle": strings.Repeat("a1/", 10) + "Zq81Xw92" + strings.Repeat("a1/", 20),
		"a binary key":                        strings.Repeat("\xff\x01\x02", 30),
	} {
		for _, p := range cut(newForm(secret, false), 0, len(secret)) {
			if p.anchored < anchorLength {
				t.Errorf("%s: %q has no anchor", name, secret[p.from:p.to])
			}
		}
	}
}

func TestAPlainPasswordHasNoVariants(t *testing.T) {
	const text = "hunter22"
	if got, want := len(allPieces(text)), len(pieces(text, encoded)); got != want {
		t.Errorf("got %d pieces, want %d", got, want)
	}
}
