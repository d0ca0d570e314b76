package evaluation

import (
	"os"
	"path/filepath"
	"testing"
)

// TestAcceptedFlakeConfig in package cli has the real Nix.
func TestConsentUnderLix(t *testing.T) {
	home := t.TempDir()
	if err := os.WriteFile(filepath.Join(home, "trusted-settings.json"), []byte(`{"cores":{"3":true}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for value, want := range map[string][2]bool{`true`: {true, true}, `"ask"`: {false, true}, `false`: {false, false}} {
		a := Answers{knownSettings: []byte(`{"accept-flake-config":{"defaultValue":"ask","value":` + value + `}}`)}
		c, err := a.consent(t.Context(), nil, []string{"NIX_DATA_HOME=" + home})
		if got := [2]bool{c.all, c.saved["cores"]["3"]}; err != nil || got != want {
			t.Errorf("%s: got %v, %v", value, got, err)
		}
	}
}
