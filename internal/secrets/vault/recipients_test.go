package vault

import (
	"bytes"
	"crypto/ed25519"
	"strings"
	"testing"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"filippo.io/age/plugin"
	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input/inputtest"
)

func TestParseRecipients(t *testing.T) {
	key := newKey(t)
	const ssh = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAeSTrPt2ByS4ek2PVJ8VMD7Ng7VvHEDK1nqbzB7vWkZ"
	for _, tt := range []struct {
		name, key string
		// err is what the error says; empty for none.
		err string
	}{
		{"age", key.Recipient().String(), ""},
		{"with a line end", key.Recipient().String() + "\n", ""},
		{"ssh", ssh, ""},
		{"ssh with a comment", ssh + " alice@laptop", ""},
		{"a hardware key", plugin.EncodeRecipient("yubikey", []byte("public")), ""},
		{"ecdsa", "ecdsa-sha2-nistp256 AAAA alice", "keys of the type ecdsa-sha2-nistp256"},
		{"a damaged one", key.Recipient().String()[:20], `recipient 2, "` + key.Recipient().String()[:20] + `": `},
		{"a name", "alice", "wanted a public key such as age1"},
		{"nothing", "", "wanted a public key"},
		{"a private key", key.String(), "recipient 2 is a private key"},
		{"a private ssh key", "-----BEGIN OPENSSH PRIVATE KEY-----\nAAAA", "recipient 2 is a private key"},
	} {
		all, err := ParseRecipients([]string{ssh, tt.key})
		switch {
		case tt.err == "" && (err != nil || len(all) != 2):
			t.Errorf("%s: %v", tt.name, err)
		case tt.err != "" && (err == nil || !strings.Contains(err.Error(), tt.err) || strings.Contains(err.Error(), "SECRET-KEY") || strings.Contains(err.Error(), "AAAA\"")):
			t.Errorf("%s: %v, want %q", tt.name, err, tt.err)
		}
	}
}

// Errors about keys are printed, and may be in the log of a build server.
func FuzzKeys(f *testing.F) {
	//lint:ignore SA1019 most users have such keys
	key, err := age.GenerateX25519Identity()
	if err != nil {
		f.Fatal(err)
	}
	for _, text := range []string{key.String(), "# a\r\n\r\n" + key.String(), "AGE-PLUGIN-X-1QQ", "AGE-PLUGIN-", "-----BEGIN OPENSSH PRIVATE KEY-----\n", "\ufeff", "age-encryption.org/v1\n"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var ring keyring
		err := ring.add("FILE", []byte(text))
		if err != nil && len(ring.usable) > 0 && !strings.Contains(err.Error(), "line") {
			t.Errorf("keys and an error: %v", err)
		}
		for line := range strings.Lines(text) {
			if line = strings.TrimSpace(line); len(line) > 20 && err != nil && strings.Contains(err.Error(), line) {
				t.Errorf("the error has the line: %v", err)
			}
		}
	})
}

// A file that is not an age file may be the plain text.
func FuzzDecrypt(f *testing.F) {
	//lint:ignore SA1019 most users have such keys
	key, err := age.GenerateX25519Identity()
	if err != nil {
		f.Fatal(err)
	}
	ring := keyring{usable: []age.Identity{key}}
	for _, armored := range []bool{false, true} {
		text, err := Recipients{key.Recipient()}.encrypt("hunter2", armored)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(text)
	}
	f.Add([]byte("password: hunter2, and more than twenty letters"))
	f.Add([]byte("-----BEGIN AGE ENCRYPTED FILE-----\nhunter2"))
	f.Fuzz(func(t *testing.T, text []byte) {
		_, err := ring.decrypt("FILE", text)
		stanzas(text)
		if whole := strings.TrimSpace(string(text)); err != nil && !isAge(text) && len(whole) > 20 && strings.Contains(err.Error(), whole) {
			t.Errorf("the error has the text: %v", err)
		}
	})
}

// Everybody in a file of keys can read the secret.
func TestFileOfRecipients(t *testing.T) {
	var keys []age.Identity
	var lines []string
	for range 2 {
		public, private, _ := ed25519.GenerateKey(nil)
		key, _ := agessh.NewEd25519Identity(private)
		sshKey, _ := ssh.NewPublicKey(public)
		keys, lines = append(keys, key), append(lines, strings.TrimSpace(string(ssh.MarshalAuthorizedKey(sshKey)))+" me@laptop")
	}
	third := newKey(t)
	keys = append(keys, third)
	for form, text := range inputtest.Strings(lines[0] + "\n\n# the others\n" + lines[1] + "\n" + third.Recipient().String() + "\n") {
		all, err := ParseRecipients([]string{text})
		if err != nil || !schema.Matches("recipient", text) {
			t.Fatalf("%s is refused: %v", form, err)
		}
		encrypted, err := all.encrypt("hunter2", false)
		if err != nil {
			t.Fatal(err)
		}
		for i, key := range keys {
			if _, err := age.Decrypt(bytes.NewReader(encrypted), key); err != nil {
				t.Errorf("%s: key %d: %v", form, i+1, err)
			}
		}
	}
	for text, want := range map[string]string{
		lines[0] + lines[1]:                         "the line has several keys",
		lines[0] + " " + third.Recipient().String(): "the line has several keys",
		lines[0] + "\necdsa-sha2-nistp256 AAAA\n":   "recipient 1, line 2",
		"# nobody\n": "recipient 1 has no key",
	} {
		if _, err := ParseRecipients([]string{text}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}
