package flake

import "testing"

func TestLikelySources(t *testing.T) {
	tracked := []string{"flake.nix", "README.md", "Makefile", "keys/ann.pub", "keys/ann", "site/css/main.css", ""}
	for file, want := range map[string]bool{
		"new.nix":           true,
		"modules/new.nix":   true,
		"keys/bob.pub":      true,
		"keys/bob":          true,
		"site/css/dark.css": true,
		"NOTES.md":          false,
		"result":            false,
		"keys/notes.txt":    false,
		"keys/old/bob.pub":  false,
		"site/main.css":     false,
		"keys/clone/":       false,
		".#flake.nix":       false,
		"keys/.#ann.pub":    false,
		"keys/ann~":         false,
		"":                  false,
	} {
		if got := likelySources([]string{file}, tracked); (len(got) == 1) != want {
			t.Errorf("%q: got %q", file, got)
		}
	}
}
