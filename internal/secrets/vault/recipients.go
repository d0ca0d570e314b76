package vault

//lint:file-ignore SA1019 age deprecates keys that are not post-quantum, but users and their hardware tokens have them

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"filippo.io/age/armor"
	"filippo.io/age/tag"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// Recipients are those for whom secrets are encrypted.
type Recipients []age.Recipient

// ParseRecipients reads public keys of age and ssh. A text may be a whole file: a key in each line, but for empty lines and
// comments. The error names all that are none.
func ParseRecipients(texts []string) (Recipients, error) {
	var all Recipients
	var problems []error
	for i, text := range texts {
		if strings.Contains(strings.ToUpper(text), "SECRET-KEY") || schema.IsPrivateKey(text) {
			// Whoever reads this error must not get the key.
			problems = append(problems, fmt.Errorf("recipient %d is a private key: make a new one, because everybody who can read the map has this one now", i+1))
			continue
		}
		lines, empty := slices.Collect(strings.Lines(input.Lines(text))), true
		for n, line := range lines {
			if line = strings.Join(strings.Fields(line), " "); line == "" || line[0] == '#' {
				continue
			}
			empty = false
			switch recipient, err := parseRecipient(line); {
			case err == nil:
				all = append(all, recipient)
			case len(lines) > 1:
				problems = append(problems, fmt.Errorf("recipient %d, line %d, %q: %w", i+1, n+1, line, err))
			default:
				problems = append(problems, fmt.Errorf("recipient %d, %q: %w", i+1, line, err))
			}
		}
		if empty {
			problems = append(problems, fmt.Errorf("recipient %d has no key: %w", i+1, errNoRecipient))
		}
	}
	return all, errors.Join(problems...)
}

var errNoRecipient = errors.New("wanted a public key such as age1… or ssh-ed25519 AAAA…")

// publicKey finds the beginning of one anywhere: cat joins the lines of files that have no final newline.
var publicKey = regexp.MustCompile(`(ssh-[a-z0-9]+|nistp[0-9]+|openssh[.]com) AAAA|age1[0-9a-z]{50}`)

func parseRecipient(key string) (age.Recipient, error) {
	kind, _, _ := strings.Cut(key, " ")
	uncommented, _, _ := strings.Cut(key, " #")
	switch {
	case strings.Contains(key, " ") && len(publicKey.FindAllString(uncommented, 2)) > 1: // the second would pass as a comment
		return nil, errors.New("the line has several keys; give each a line of its own")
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
	return nil, errNoRecipient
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
