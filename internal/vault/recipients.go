package vault

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"filippo.io/age/armor"
	"filippo.io/age/tag"
)

// Recipients are those for whom secrets are encrypted.
type Recipients []age.Recipient

// ParseRecipients reads public keys of age and ssh. The error names all that are none.
func ParseRecipients(keys []string) (Recipients, error) {
	var all Recipients
	var problems []error
	for i, key := range keys {
		recipient, err := parseRecipient(strings.TrimSpace(key))
		switch {
		case err == nil:
			all = append(all, recipient)
		case strings.Contains(strings.ToUpper(key), "SECRET-KEY") || strings.Contains(key, "PRIVATE KEY"):
			// Whoever reads this error must not get the key.
			problems = append(problems, fmt.Errorf("recipient %d is a private key: make a new one, because everybody who can read the map has this one now", i+1))
		default:
			problems = append(problems, fmt.Errorf("recipient %d, %q: %w", i+1, key, err))
		}
	}
	return all, errors.Join(problems...)
}

func parseRecipient(key string) (age.Recipient, error) {
	kind, _, _ := strings.Cut(key, " ")
	switch {
	case strings.HasPrefix(key, "age1tag1"), strings.HasPrefix(key, "age1tagpq1"):
		return tag.ParseRecipient(key)
	case strings.HasPrefix(key, "age1pq1"):
		return age.ParseHybridRecipient(key)
	case strings.HasPrefix(key, "age1") && strings.Count(key, "1") > 1:
		return parsePlugin(key)
	case strings.HasPrefix(key, "age1"):
		return age.ParseX25519Recipient(key)
	case kind == "ssh-ed25519", kind == "ssh-rsa":
		return agessh.ParseRecipient(key)
	case strings.HasPrefix(kind, "ecdsa-"), strings.HasPrefix(kind, "sk-"), strings.HasPrefix(kind, "ssh-"):
		return nil, fmt.Errorf("age can't encrypt for keys of the type %s, only for ssh-ed25519 and ssh-rsa", kind)
	}
	return nil, errors.New("wanted a public key such as age1… or ssh-ed25519 AAAA…")
}

// encrypt returns a text encrypted for the recipients.
func (r Recipients) encrypt(text string, armored bool) ([]byte, error) {
	var out bytes.Buffer
	var to io.Writer = &out
	finish := func() error { return nil }
	if armored {
		lines := armor.NewWriter(&out)
		to, finish = lines, lines.Close
	}
	plain, err := age.Encrypt(to, r...)
	if err == nil {
		_, err = io.WriteString(plain, text)
	}
	if err == nil {
		err = errors.Join(plain.Close(), finish())
	}
	if err != nil {
		return nil, fmt.Errorf("encrypting for the map's recipients: %w", err)
	}
	return out.Bytes(), nil
}
