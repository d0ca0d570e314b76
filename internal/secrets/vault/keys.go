package vault

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"filippo.io/age"
	"filippo.io/age/agessh"
	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/inputfile"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// keyring has the private keys of the person at the deployer.
type keyring struct {
	usable []age.Identity
	// locked are the ssh keys with a passphrase.
	locked []lockedKey
	// unused say of the other keys why they can't be used.
	unused []string
	// public are the public keys, as the map's recipients name them.
	public []string
	// files are those that have keys.
	files []string
	// more get further keys, each once. They count only if the keys so far don't open a file.
	more []func() keyring
}

// widened returns the keys with the next of those that are still to get.
func (k keyring) widened() keyring {
	next := k.more[0]()
	return keyring{
		usable: slices.Concat(k.usable, next.usable), locked: slices.Concat(k.locked, next.locked),
		unused: slices.Concat(k.unused, next.unused), public: slices.Concat(k.public, next.public),
		files: slices.Concat(k.files, next.files), more: k.more[1:],
	}
}

// Keys are the private keys of the person at the deployer. They are read when a file first needs them, and only once.
type Keys struct {
	local child.Local
	ring  func() (keyring, error)
}

// NewKeys returns the keys that the environment of local leads to. The end of ctx stops a command that prints some.
func NewKeys(ctx context.Context, local child.Local) Keys { return newKeys(ctx, local, false) }

// newKeys with atHand leaves out the keys for which it would have to wait: those in pipes, and those of commands.
func newKeys(ctx context.Context, local child.Local, atHand bool) Keys {
	return Keys{local, sync.OnceValues(func() (keyring, error) {
		read := readKeyFile
		if atHand {
			read = readRegular
		}
		ring, err := readKeys(local, read)
		ring.more = sopsKeys(ctx, local, atHand)
		return ring, err
	})}
}

// readKeyFile reads a file of keys, which may be a pipe.
func readKeyFile(path string) ([]byte, error) { return inputfile.Read(path, input.Secret) }

// lockedKey is an ssh key with a passphrase. The private part is not needed to know which files it opens.
type lockedKey struct {
	file   string
	public ssh.PublicKey
}

// usualFiles are where private keys are if nobody says anything else.
func usualFiles(env []string) []string {
	home, config := child.Getenv(env, "HOME"), child.Getenv(env, "XDG_CONFIG_HOME")
	if !filepath.IsAbs(home) {
		return nil
	}
	if !filepath.IsAbs(config) {
		config = filepath.Join(home, ".config")
	}
	return []string{
		filepath.Join(config, "sops/age/keys.txt"),
		filepath.Join(home, "Library/Application Support/sops/age/keys.txt"),
		filepath.Join(home, ".ssh/id_ed25519"),
		filepath.Join(home, ".ssh/id_rsa"),
	}
}

// readKeys reads the private keys in our own variable's file and in the usual ones.
func readKeys(local child.Local, read func(string) ([]byte, error)) (keyring, error) {
	var ring keyring
	env, err := settings.ParseEnvironment(local.Env)
	if err != nil {
		return ring, err
	}
	addFile := func(file string) error {
		text, err := read(file)
		if err != nil {
			return err
		}
		return ring.add(file, text)
	}
	if named := env.AgeKeyFile; named != "" {
		if !filepath.IsAbs(named) {
			named = filepath.Join(local.Dir, named)
		}
		if err := addFile(named); err != nil {
			return ring, fmt.Errorf("the keys of %s: %w", settings.KeyAge, err)
		}
	}
	for _, file := range usualFiles(local.Env) {
		// A key that can't be used may still not be the one that is needed.
		if err := addFile(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			ring.unused = append(ring.unused, err.Error())
		}
	}
	return ring, nil
}

// add adds the keys of a file. The error names the file, and never has a part of a key.
func (k *keyring) add(file string, text []byte) error {
	if isAge(text) {
		return fmt.Errorf("%s is encrypted with a passphrase, and a run never asks for one; name a file with the decrypted key in %s", file, settings.KeyAge)
	}
	text = []byte(input.Lines(string(text)))
	k.files = append(k.files, file)
	if bytes.Contains(text, []byte("-----BEGIN")) {
		return k.addSSH(file, text)
	}
	found := false
	for i, line := range strings.Split(string(text), "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		found = true
		for word := range strings.FieldsSeq(line) { // a variable may have several keys in a line
			if strings.HasPrefix(word, "#") {
				break
			}
			if err := k.addAge(fmt.Sprintf("line %d of %s", i+1, file), word); err != nil {
				return err
			}
		}
	}
	if !found {
		return fmt.Errorf("%s has no key", file)
	}
	return nil
}

func (k *keyring) addAge(place, word string) error {
	if name, isPlugin := strings.CutPrefix(word, "AGE-PLUGIN-"); isPlugin {
		if end := strings.LastIndex(name, "-1"); end >= 0 {
			name = name[:end]
		}
		k.unused = append(k.unused, fmt.Sprintf("the key in %s needs the program age-plugin-%s, which a run doesn't start", place, strings.ToLower(name)))
		return nil
	}
	keys, err := age.ParseIdentities(strings.NewReader(word))
	if err != nil {
		return fmt.Errorf("%s is no private key of age; expected AGE-SECRET-KEY-… or an ssh key, without quotes or base64 around it", place)
	}
	k.usable = append(k.usable, keys...)
	switch key := keys[0].(type) {
	case *age.X25519Identity:
		k.public = append(k.public, key.Recipient().String())
	case *age.HybridIdentity:
		k.public = append(k.public, key.Recipient().String())
	}
	return nil
}

func (k *keyring) addSSH(file string, text []byte) error {
	key, err := agessh.ParseIdentity(text)
	var locked *ssh.PassphraseMissingError
	switch {
	case err == nil:
		k.usable = append(k.usable, key)
		if signer, err := ssh.ParsePrivateKey(text); err == nil {
			k.addPublic(signer.PublicKey())
		}
		return nil
	case !errors.As(err, &locked):
		return fmt.Errorf("%s has no ssh key that age can use, which are ed25519 and rsa; %s", file, input.KeyForm)
	}
	public := locked.PublicKey
	if public == nil { // an older format, which has it encrypted
		line, _ := inputfile.Read(file+".pub", input.SSHKey)
		public, _, _, _, _ = ssh.ParseAuthorizedKey(input.Decode(line))
	}
	if public == nil {
		return fmt.Errorf("the key %s has a passphrase, and a run never asks for one", file)
	}
	k.locked = append(k.locked, lockedKey{file, public})
	k.addPublic(public)
	return nil
}

func (k *keyring) addPublic(key ssh.PublicKey) {
	k.public = append(k.public, strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key))))
}

// fits reports whether the key opens a file with this header.
func (l lockedKey) fits(stanzas []*age.Stanza) bool {
	asked := errors.New("asked for the passphrase")
	key, err := agessh.NewEncryptedSSHIdentity(l.public, nil, func() ([]byte, error) { return nil, asked })
	if err != nil {
		return false
	}
	_, err = key.Unwrap(stanzas)
	return !errors.Is(err, age.ErrIncorrectIdentity)
}
