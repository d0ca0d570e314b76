package diagnosis

import "testing"

func TestForeignPlatform(t *testing.T) {
	for words, want := range map[string]string{
		"error: a 'aarch64-linux' with features {} is required to build '/nix/store/a.drv', but I am a 'x86_64-linux' with features {kvm}":                "aarch64-linux",
		"error: Cannot build '/nix/store/a.drv'.\n  Required system: 'aarch64-linux' with features {}\n  Current system: 'x86_64-linux' with features {}": "aarch64-linux",
		"error: Cannot build '/nix/store/a.drv'.\n  Reason: platform mismatch\n  Required system: 'aarch64-linux'\n  Current system: 'x86_64-linux'":      "aarch64-linux",
		"error: a 'x86_64-linux' with features {kvm} is required to build '/nix/store/a.drv', but I am a 'x86_64-linux' with features {}":                 "",
		"error: builder for '/nix/store/a.drv' failed": "",
	} {
		if got := ForeignPlatform(words); got != want {
			t.Errorf("got %q for %s", got, words)
		}
	}
}
