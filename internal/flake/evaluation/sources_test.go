package evaluation

import (
	"strings"
	"testing"
)

func TestOnlyReferencesWithoutCredentialsArePublic(t *testing.T) {
	for url, want := range map[string]bool{
		"https://example.org/a.git": true, "https://token@example.org/a.git": false, "https://example.org/a.tar.gz?key=secret": false,
		"ssh://git@example.org/a.git": false, "file:///home/me/a": false, "git@example.org:a": false,
	} {
		for _, kind := range []string{"git", "tarball"} {
			source, err := sourceOf(attributes{"type": kind, "url": url, "narHash": "sha256-" + strings.Repeat("A", 43) + "="}, "/nix/store")
			if err != nil || (source.Public != nil) != want {
				t.Errorf("%s %s: expected public %v, got %v, %v", kind, url, want, source.Public, err)
			}
		}
	}
}

func TestOnlyLanguageSettingsLeaveThisMachine(t *testing.T) {
	settings := `{"access-tokens": {"value": {"github.com": "secret"}, "defaultValue": {}}, "max-call-depth": {"value": 10000, "defaultValue": 10000},
		"allow-import-from-derivation": {"value": false, "defaultValue": true}, "experimental-features": {"value": ["cgroups", "pipe-operators"]}}`
	got := strings.Join(languageOptions([]byte(settings), [][2]string{{"netrc-file", "/secret"}, {"extra-experimental-features", "ca-derivations"}}), " ")
	want := "--option allow-import-from-derivation false --extra-experimental-features pipe-operators ca-derivations nix-command flakes --option pure-eval true"
	if got != want {
		t.Errorf("expected %s\ngot %s", want, got)
	}
}
