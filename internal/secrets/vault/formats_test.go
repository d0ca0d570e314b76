package vault

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"testing"

	"filippo.io/age/tag"
)

// A token's plugin must know the format that the age library writes. If an update changes it, users need an upgrade step.
func TestTheFormatForHardwareTokens(t *testing.T) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	point, err := key.PublicKey.Bytes()
	if err != nil {
		t.Fatal(err)
	}
	compressed := append([]byte{2 + point[64]&1}, point[1:33]...)
	//lint:ignore SA1019 most tokens have such keys
	token, err := tag.NewClassicRecipient(compressed)
	if err != nil {
		t.Fatal(err)
	}
	recipients, err := ParseRecipients([]string{token.String()})
	if err != nil {
		t.Fatal(err)
	}
	file, err := recipients.encrypt("password", false)
	if got := stanzas(file); err != nil || len(got) != 1 || got[0].Type != "p256tagv2" {
		t.Errorf("expected one stanza p256tagv2, got %v (%v)", got, err)
	}
}
