package hostkeys

import (
	"crypto/rand"
	"crypto/rsa"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/crypto/ssh"
)

// OpenSSH revokes the key with each of these lines.
func TestFormsOfARevocation(t *testing.T) {
	private, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	signer, err := ssh.NewSignerFromKey(private)
	if err != nil {
		t.Fatal(err)
	}
	certificate := &ssh.Certificate{Key: signer.PublicKey(), CertType: ssh.HostCert, ValidPrincipals: []string{"web"}}
	if err := certificate.SignCert(rand.Reader, signer); err != nil {
		t.Fatal(err)
	}
	key, file := authorized(signer.PublicKey()), filepath.Join(t.TempDir(), "known_hosts")
	if e, _ := ParseLine("web " + authorized(certificate)); e.Key == key {
		t.Error("a certificate stands for its key in a line that revokes nothing")
	}
	for name, form := range map[string]string{
		"plain":                    key,
		"a long comment":           key + " stolen from the office last week",
		"another name of the type": strings.Replace(key, "ssh-rsa", "rsa-sha2-512", 1),
		"a certificate":            authorized(certificate),
	} {
		if err := os.WriteFile(file, []byte("# @revoked web "+key+"\n @revoked\tweb "+form+"\r\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := RevokedIn(file); err != nil || len(got) != 1 || got[0].Key != key || got[0].Line != 2 {
			t.Errorf("%s: %v", name, got)
		}
	}
}
