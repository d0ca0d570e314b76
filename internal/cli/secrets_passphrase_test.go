package cli

import (
	"crypto/ed25519"
	"encoding/pem"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
)

const passphraseWarning = "id_ed25519 has a passphrase, so deploy-ssh can't decrypt secrets with it"

// addKeyWithPassphrase gives the desk a protected ~/.ssh/id_ed25519, and returns that key as a recipient.
func (d *desk) addKeyWithPassphrase() vault.Recipients {
	d.t.Helper()
	must := func(err error) {
		d.t.Helper()
		if err != nil {
			d.t.Fatal(err)
		}
	}
	public, private, err := ed25519.GenerateKey(nil)
	must(err)
	block, err := ssh.MarshalPrivateKeyWithPassphrase(private, "", []byte("open sesame"))
	must(err)
	must(os.Mkdir(filepath.Join(d.dir, ".ssh"), 0o700))
	must(os.WriteFile(filepath.Join(d.dir, ".ssh/id_ed25519"), pem.EncodeToMemory(block), 0o600))
	key, err := ssh.NewPublicKey(public)
	must(err)
	recipients, err := vault.ParseRecipients([]string{string(ssh.MarshalAuthorizedKey(key))})
	must(err)
	return recipients
}

func TestEditWarnsOfAPassphrase(t *testing.T) {
	d, colleague := newDesk(t), newDesk(t)
	locked := d.addKeyWithPassphrase()
	withColleague := slices.Concat(locked, colleague.recipients)
	for _, tt := range []struct {
		name       string
		recipients vault.Recipients
		env        []string
		warns      bool
	}{
		{"the only recipient", locked, nil, true},
		{"beside a key that only a colleague has", withColleague, nil, true},
		{"beside a key without a passphrase", slices.Concat(locked, d.recipients), nil, false},
		{"beside a key in a variable of sops", withColleague, []string{"SOPS_AGE_KEY_FILE=" + filepath.Join(colleague.dir, "keys")}, false},
		{"not a recipient", d.recipients, nil, false},
	} {
		p := d.process("")
		p.Env = append(p.Env, tt.env...)
		if err := editSecret(t.Context(), p, tt.name+".age", audience{".#nodes", tt.recipients}, true); err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		beforeWriting, _, wrote := strings.Cut(d.stderr.String(), "wrote ")
		if !wrote || strings.Contains(beforeWriting, passphraseWarning) != tt.warns {
			t.Errorf("%s: it said %q; want a warning: %v", tt.name, &d.stderr, tt.warns)
		}
	}

	// The warning comes before the editor, and so also when that saves nothing.
	err := editSecret(t.Context(), d.process("false"), "new.age", audience{".#nodes", locked}, false)
	if err == nil || !strings.Contains(d.stderr.String(), passphraseWarning) {
		t.Errorf("with an editor that fails: %v, and it said %q", err, &d.stderr)
	}
}

func TestRekeyWarnsOfAPassphraseOnce(t *testing.T) {
	d := newDesk(t)
	locked := d.addKeyWithPassphrase()
	files := []string{"a.age", "b.age"}
	for _, name := range files {
		if err := editSecret(t.Context(), d.process(""), name, d.audience(), true); err != nil {
			t.Fatal(err)
		}
	}
	err := rekey(t.Context(), d.process(""), files, audience{".#nodes", locked})
	if err != nil || strings.Count(d.stderr.String(), passphraseWarning) != 1 {
		t.Errorf("%v, and it said %q", err, &d.stderr)
	}
}
