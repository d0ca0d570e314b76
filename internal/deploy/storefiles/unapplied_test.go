package storefiles

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/effects"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestUnapplied(t *testing.T) {
	tooltest.Linux(t, "the script is for NixOS")
	tooltest.CheckScript(t, "unapplied", unappliedText(nil))
	folder := t.TempDir()
	var changes []effects.Unapplied
	for name, text := range map[string]string{"it's a hash": "$y$salt$hash\n", "plain": "swordfish\n"} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		changes = append(changes, effects.Unapplied{Setting: effects.Password, Name: "nobody at all", File: filepath.Join(folder, name)})
	}
	here := remote.New(remotetest.Here{}, remote.Settings{})
	defer here.Close()
	h := There{Host: here}.Unapplied(t.Context(), append(changes, effects.Unapplied{File: filepath.Join(folder, "missing")}))
	if h == nil || h.UIDs["root"] != "0" || h.GIDs["root"] != "0" || len(h.Passwords) != 0 {
		t.Fatalf("got %+v", h)
	}
	want := fmt.Sprintf("%x", sha256.Sum256([]byte("$y$salt$hash")))
	if len(h.PasswordFiles) != 1 || h.PasswordFiles[filepath.Join(folder, "it's a hash")] != want {
		t.Errorf("got the files %q", h.PasswordFiles)
	}
}
