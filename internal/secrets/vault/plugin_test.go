package vault

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age/plugin"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// The plugin notes the mode and the files of its working directory, and fails.
func TestPluginRunsApartAndLosesNoText(t *testing.T) {
	dir, key := t.TempDir(), newKey(t)
	t.Setenv("TMPDIR", dir)
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	recipients, err := ParseRecipients([]string{plugin.EncodeRecipient("fails", []byte("public")), key.Recipient().String()})
	if err := errors.Join(err,
		os.WriteFile(dir+"/age-plugin-fails", []byte("#!/bin/sh\n{ ls -ld . | cut -c -10; ls; } >\"$0.saw\"\n"), 0o700),
		os.WriteFile(dir+"/keys", []byte(key.String()), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	local := child.Local{Dir: dir, Env: []string{"HOME=" + dir, "TMPDIR=" + dir, "DEPLOY_SSH_AGE_KEY_FILE=keys"}}
	file, err := OpenFile(NewKeys(t.Context(), local), "db.age")
	if err != nil {
		t.Fatal(err)
	}
	err = file.Write(redact.New("typed"), recipients)
	left, _ := filepath.Glob(dir + "/deploy-ssh*")
	if err == nil || exists(file.Path) || len(left) != 1 || !strings.Contains(err.Error(), left[0]) {
		t.Fatalf("%v; left: %s", err, left)
	}
	if rescued, err := OpenFile(NewKeys(t.Context(), local), left[0]); err != nil || rescued.Text.Reveal() != "typed" {
		t.Errorf("the text is lost: %v", err)
	}
	if saw, _ := os.ReadFile(dir + "/age-plugin-fails.saw"); string(saw) != "drwx------\n" || os.TempDir() != dir {
		t.Errorf("the plugin saw %q, and TMPDIR is %s", saw, os.TempDir())
	}
}

func TestSilentPlugin(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	key, err := plugin.NewRecipient(plugin.EncodeRecipient("silent", []byte("public")), &plugin.ClientUI{})
	if err := errors.Join(err, os.WriteFile(dir+"/age-plugin-silent", []byte("#!/bin/sh\nwhile read -r _; do :; done\n"), 0o700)); err != nil {
		t.Fatal(err)
	}
	_, err = Recipients{pluginRecipient{key, time.Second}}.encrypt("x", false)
	if err == nil || !strings.Contains(err.Error(), "age-plugin-silent has not answered within 1s") {
		t.Errorf("got %v", err)
	}
}
