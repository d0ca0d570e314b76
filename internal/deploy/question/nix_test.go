package question

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
)

// The texts are what printVersion in libmain/shared.cc of each program prints.
func TestVersionOfEachNix(t *testing.T) {
	bin := t.TempDir()
	for name, script := range map[string]string{"nix-store": `printf '%s\n' "$PRINTED"`, "nix": "echo system = x86_64-linux"} {
		if err := os.WriteFile(filepath.Join(bin, name), []byte("#!/bin/sh\n"+script+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	for printed, want := range map[string]string{
		"nix-store (Nix) 2.34.8":                    "2.34.8",
		"nix-store (Determinate Nix 3.22.2) 2.35.2": "2.35.2",
		"nix-store (Lix, like Nix) 2.95.3\nSystem type: x86_64-linux\nData directory: /usr/share": "2.95.3",
	} {
		t.Setenv("PRINTED", printed)
		a, _ := asker(t, "sh")
		values, err := a.Facts(t.Context(), []facts.Wanted{{Name: "nix"}})
		if err != nil {
			t.Fatal(err)
		}
		if got := gjson.GetBytes(values[0].Value, "version").Str; got != want {
			t.Errorf("%q: version %q (%v), want %q", printed, got, values[0].Err, want)
		}
	}
}
