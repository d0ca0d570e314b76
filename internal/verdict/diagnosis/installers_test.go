package diagnosis

import (
	"slices"
	"strings"
	"testing"
)

func TestAnInstallerThatCannotDecrypt(t *testing.T) {
	const sopsError = "/bin/sops-install-secrets: failed to decrypt '/a.yaml': Error getting data key"
	for _, tt := range []struct{ unit, line, cause, remedy string }{
		{"sops-install-secrets.service", sopsError, "sops-nix can't decrypt /a.yaml", "sops updatekeys"},
		{"sops-install-secrets-for-users.service", sopsError, "sops-nix can't decrypt /a.yaml", "sops updatekeys"},
		{"agenix-install-secrets.service", "age: error: no identity matched", "agenix can't decrypt a secret", "agenix --rekey"},
		{"agenix-install-secrets.service", "chown: invalid user", "", ""},
		{"backup.service", "age: error: no identity matched", "", ""},
	} {
		got := undecrypted(tt.unit, []string{"starting", tt.line})
		if tt.cause == "" {
			if got.Cause != "" {
				t.Errorf("%s, %q: expected nothing, got %q", tt.unit, tt.line, got)
			}
			continue
		}
		if got.Cause != tt.cause || !strings.HasSuffix(tt.line, got.Lines[0]) || !strings.Contains(got.Remedy, tt.remedy) {
			t.Errorf("%s, %q: got %q", tt.unit, tt.line, got)
		}
	}
}

func TestInstallersComeFirst(t *testing.T) {
	got := toExplain([]string{"a.service", "b.service", "sops-install-secrets.service", "z.service"})
	if want := []string{"sops-install-secrets.service", "a.service", "b.service"}; !slices.Equal(got, want) {
		t.Errorf("expected %q, got %q", want, got)
	}
}
