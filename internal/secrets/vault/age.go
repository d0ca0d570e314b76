package vault

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"filippo.io/age"
	"filippo.io/age/armor"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// ageIntro begins each age file that is not armored.
const ageIntro = "age-encryption.org/v1"

func isArmored(text []byte) bool {
	return bytes.HasPrefix(bytes.TrimSpace(input.Decode(text)), []byte(armor.Header))
}

// isAge reports whether a text is an age file.
func isAge(text []byte) bool {
	return isArmored(text) || bytes.HasPrefix(text, []byte(ageIntro))
}

// decrypt returns the text of an age file. Errors never quote a file that is none: it may be a plain secret.
func (k keyring) decrypt(file string, text []byte) ([]byte, error) {
	switch {
	case len(bytes.TrimSpace(text)) == 0:
		return nil, fmt.Errorf("it is empty; write a secret with deploy-ssh secrets edit %s", editable(file))
	case bytes.HasPrefix(text, []byte(ageIntro+"\r")):
		return nil, errors.New("it is damaged: it has got the line ends of Windows; write `*.age binary` into .gitattributes, and check it out again")
	case !isAge(text):
		return nil, cmp.Or(checkCheckedOut(text), fmt.Errorf("it is not an age file%s", whatElse(file, text)))
	}
	plain, err := age.Decrypt(unarmored(text), append([]age.Identity{&header{}}, k.usable...)...) // without any it fails in another way
	if none := (*age.NoIdentityMatchError)(nil); errors.As(err, &none) {
		if len(k.more) > 0 {
			return k.widened().decrypt(file, text)
		}
		return nil, k.noKey(text)
	}
	var all []byte
	if err == nil {
		all, err = io.ReadAll(plain) // it is no longer than the file
	}
	if err != nil {
		return nil, fmt.Errorf("it is damaged: %w", err)
	}
	if err := input.Secret.Check(int64(len(all))); err != nil {
		return nil, err
	}
	return all, nil
}

// editable names a file for `secrets edit`. A map gives only the copy that Nix has made of it.
func editable(file string) string {
	if strings.HasPrefix(file, "/nix/store/") {
		return "FILE, where FILE is its original in your flake"
	}
	return shell.Line(file)
}

func unarmored(text []byte) io.Reader {
	if isArmored(text) {
		return armor.NewReader(strings.NewReader(input.Lines(string(text))))
	}
	return bytes.NewReader(text)
}

// stanzas say for whom an age file is; there are none if it has no header.
func stanzas(text []byte) []*age.Stanza {
	seen := &header{}
	_, _ = age.Decrypt(unarmored(text), seen)
	// Anybody may add a stanza that means nothing.
	return slices.DeleteFunc(seen.stanzas, func(s *age.Stanza) bool { return strings.HasSuffix(s.Type, "-grease") })
}

// header is an identity that fits no file, and remembers for whom the file is.
type header struct{ stanzas []*age.Stanza }

func (h *header) Unwrap(stanzas []*age.Stanza) ([]byte, error) {
	h.stanzas = stanzas
	return nil, age.ErrIncorrectIdentity
}

// whatElse says what a file is that is not an age file, and what to write instead.
func whatElse(file string, text []byte) string {
	command := func(program string, words ...string) string {
		return fmt.Sprintf("; write command = [ %q %s ] instead of age", program, strings.Join(words, " "))
	}
	switch {
	case bytes.Contains(text, []byte("ENC[AES256_GCM,")):
		return ", but one of sops" + command("sops", `"--decrypt"`, `"--extract"`, `''["NAME"]''`, fmt.Sprintf("%q", file))
	case bytes.HasPrefix(text, []byte("-----BEGIN PGP MESSAGE")), len(text) > 2 && (text[0] == 0x84 || text[0] == 0x85):
		return ", but one of GnuPG" + command("gpg", `"--batch"`, `"--decrypt"`, fmt.Sprintf("%q", file))
	case bytes.HasPrefix(text, []byte("$ANSIBLE_VAULT")):
		return ", but one of Ansible" + command("ansible-vault", `"view"`, fmt.Sprintf("%q", file))
	}
	return "; if it is the plain text, encrypt it: deploy-ssh secrets edit NEW.age, and remove it from the flake"
}

// lockedKeyFor returns the file of a key with a passphrase that opens an age file; empty if there is none.
func (k keyring) lockedKeyFor(text []byte) string {
	readers := stanzas(text)
	for _, key := range k.locked {
		if key.fits(readers) {
			return key.file
		}
	}
	return ""
}

// noKey says why no key opens an age file, and what helps.
func (k keyring) noKey(text []byte) error {
	if file := k.lockedKeyFor(text); file != "" {
		return fmt.Errorf("the key %s opens it, but has a passphrase, and a run never asks for one; make a copy without it (ssh-keygen -p -f COPY) and name the copy in %s", file, settings.KeyAge)
	}
	readers := stanzas(text)
	if len(readers) == 1 && readers[0].Type == "scrypt" { // it is always alone
		return errors.New("it is encrypted with a passphrase, and a run never asks for one; decrypt it with age, and put the text into a new file with deploy-ssh secrets edit --stdin")
	}
	why := "none of your keys opens it"
	if len(k.files) == 0 {
		why = "you have no key to open it"
	} else {
		why += " (" + strings.Join(k.files, ", ") + ")"
	}
	for _, unused := range k.unused {
		why += "; " + unused
	}
	if slices.ContainsFunc(k.unused, func(text string) bool { return strings.Contains(text, "age-plugin-") }) {
		why += `; for that one write command = [ "age" "--decrypt" "--identity" KEYS FILE ] instead of age`
	}
	return fmt.Errorf("%s; name the file with the right one in %s, or ask somebody who can read it to add your public key to the map's recipients and run deploy-ssh secrets rekey", why, settings.KeyAge)
}
