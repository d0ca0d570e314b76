package vault

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/tempdir"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/google/renameio/v2"
)

// File is an age file whose text somebody changes.
type File struct {
	// Path is the file itself, not a link to it.
	Path string
	// New says that there is no such file yet.
	New bool
	// Text is what the file had when it was opened.
	Text redact.Secret

	getenv func(string) string
	keys   keyring
	before []byte // the encrypted text
}

// OpenFile reads an age file that is going to be written. There may be none yet.
func OpenFile(keys Keys, path string) (*File, error) {
	guard()
	local := keys.local
	here, err := filepath.Abs(local.Dir)
	if err != nil {
		return nil, err
	}
	if !filepath.IsAbs(path) {
		if here, err = resolve(here); err != nil { // links on the way here are the user's own
			return nil, err
		}
		path = here + "/" + path
	}
	if path, err = clean(path); err != nil {
		return nil, err
	}
	if err := staysInCheckout(path); err != nil {
		return nil, err
	}
	if path, err = resolve(path); err != nil {
		return nil, err
	}
	f := &File{Path: path, getenv: func(name string) string { return child.Getenv(local.Env, name) }}
	if err := f.writable(); err != nil {
		return nil, err
	}
	if f.keys, err = keys.ring(); err != nil {
		return nil, err
	}
	f.before, err = readRegular(path)
	if f.New = errors.Is(err, fs.ErrNotExist); f.New {
		return f, nil
	}
	if err != nil {
		return nil, err
	}
	if len(f.before) == 0 {
		return f, nil // as touch makes it
	}
	text, err := f.keys.decrypt(path, f.before)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	f.Text = redact.New(string(text))
	return f, nil
}

// clean is [filepath.Clean] for an absolute path. It refuses .. after a link, where Nix and the kernel mean different files.
func clean(path string) (string, error) {
	cleaned := "/"
	for name := range strings.SplitSeq(path, "/") {
		if _, err := os.Readlink(cleaned); err == nil && name == ".." {
			return "", fmt.Errorf("%q is a link, so the .. after it is ambiguous; name the file without it", cleaned)
		}
		cleaned = filepath.Join(cleaned, name)
	}
	return cleaned, nil
}

// resolve follows the links of an absolute path, of which the end may be missing. It refuses each link that it can't follow,
// because the kernel may: through a path longer than PATH_MAX, or to a removed file in /proc.
func resolve(path string) (string, error) {
	real, err := filepath.EvalSymlinks(path)
	switch {
	case err == nil:
		return real, nil
	case !errors.Is(err, fs.ErrNotExist) || exists(path):
		return "", fmt.Errorf("following the links of %q: %w", path, cmp.Or(errors.Unwrap(err), err))
	}
	dir, err := resolve(filepath.Dir(path))
	return filepath.Join(dir, filepath.Base(path)), err
}

// staysInCheckout refuses a path on which a link leads out of its checkout, or into another one inside it. A colleague can commit such a link, and
// would become a recipient of another project's secret.
func staysInCheckout(path string) error {
	for ; path != filepath.Dir(path); path = filepath.Dir(path) {
		target, err := resolve(path)
		if err != nil {
			return err
		}
		dir, err := resolve(filepath.Dir(path))
		if err != nil {
			return err
		}
		top := cmp.Or(nearest(dir, has(".git")), nearest(dir, has("flake.nix")), "/")
		below, _ := filepath.Rel(top, target)
		linked := target != filepath.Join(dir, filepath.Base(path))
		intoHistory := slices.ContainsFunc(strings.Split(strings.ToLower(below), "/"), func(name string) bool { return slices.Contains(histories, name) })
		intoNested := nearest(target, isRepository) != nearest(dir, isRepository)
		if !filepath.IsLocal(below) || linked && (intoHistory || intoNested) {
			return fmt.Errorf("the link %q leads out of the files of %q, to %q; if you mean that, name it without the link", path, top, target)
		}
	}
	return nil
}

// histories are the names under which version control keeps its data in a checkout.
var histories = []string{".git", ".hg", ".jj", ".sl", ".svn", ".bzr", ".pijul", "_darcs", ".fslckout"}

// isRepository reports whether a folder is the top of a checkout, or a bare git repository. A colleague can imitate one,
// so the answer may only forbid a link.
func isRepository(dir string) bool {
	return slices.ContainsFunc(histories, func(name string) bool { return has(name)(dir) }) || has("HEAD")(dir) && has("objects")(dir)
}

// has tests a folder for a name.
func has(name string) func(dir string) bool {
	return func(dir string) bool { return exists(filepath.Join(dir, name)) }
}

// nearest returns dir or the first folder above it that passes the test; empty if none does.
func nearest(dir string, passes func(string) bool) string {
	for ; dir != "/"; dir = filepath.Dir(dir) {
		if passes(dir) {
			return dir
		}
	}
	return ""
}

// readRegular reads a file that can neither block nor be endless.
func readRegular(path string) ([]byte, error) {
	switch info, err := os.Stat(path); {
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, fmt.Errorf("%s is not a regular file", path)
	case info.Size() > input.SecretFile.Bytes:
		return nil, fmt.Errorf("%s: %w", path, input.SecretFile.Check(info.Size()))
	}
	return os.ReadFile(path)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// writable finds out whether the file can be written, before somebody works on its text.
func (f *File) writable() error {
	if strings.HasPrefix(f.Path, "/nix/store/") {
		return fmt.Errorf("%s is a copy in the Nix store; name the file that it was made from", f.Path)
	}
	dir := filepath.Dir(f.Path)
	for !exists(dir) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir) // the others are made with the file
	}
	if err := unix.Access(dir, unix.W_OK); err != nil {
		return fmt.Errorf("writing to the folder %s: %w", dir, err)
	}
	if err := unix.Access(f.Path, unix.W_OK); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("writing %s: %w", f.Path, err)
	}
	return nil
}

// Check refuses recipients of whom none is the person at the deployer: they could never read the file again.
// If only a key with a passphrase would open it, Check returns that key's file. age can use such a key, but we can't.
func (f *File) Check(recipients Recipients) (keyWithPassphrase string, err error) {
	trial, err := recipients.encrypt("x", false)
	if err != nil {
		return "", err
	}
	if _, err := f.keys.decrypt(f.Path, trial); err == nil {
		return "", nil
	}
	keys := f.keys
	for len(keys.more) > 0 {
		keys = keys.widened()
	}
	if file := keys.lockedKeyFor(trial); file != "" {
		return file, nil
	}
	unused := strings.Join(append([]string{""}, keys.unused...), "; ")
	if len(keys.public) == 0 {
		return "", errors.New("you have no key, so you could not read the secret again" + unused + "; make one with ssh-keygen -t ed25519, and add the public key to the map's recipients")
	}
	return "", fmt.Errorf("none of the map's recipients is you, so you could not read the secret again%s; name the file with your key for this map in %s, or add one of your public keys to the recipients:\n  %s", unused, settings.KeyAge, strings.Join(keys.public, "\n  "))
}

// Readers are how many keys can read the file as it was.
func (f *File) Readers() int { return len(stanzas(f.before)) }

// Write encrypts a text and puts it in the place of the file. A file that somebody else has changed meanwhile is left
// as it is. If the file can't be written, the error says where the encrypted text is.
func (f *File) Write(text redact.Secret, recipients Recipients) error {
	if err := input.Secret.Check(int64(len(text.Reveal()))); err != nil {
		return fmt.Errorf("writing %s: %w", f.Path, err)
	}
	encrypted, err := recipients.encrypt(text.Reveal(), len(f.before) == 0 || isArmored(f.before))
	if err == nil {
		err = f.replace(encrypted)
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w; %s", f.Path, err, f.rescue(text, recipients))
	}
	return nil
}

// rescue saves a text that could not be written, and says how to get it back. It starts no plugin, which may be what failed.
func (f *File) rescue(text redact.Secret, recipients Recipients) string {
	encrypted, err := recipients.withoutPlugins().encrypt(text.Reveal(), true)
	var path string
	if err == nil {
		path, err = tempdir.Save(f.getenv, "deploy-ssh-*.age", encrypted)
	}
	if err != nil {
		return "saving a copy of your text failed, too: " + err.Error()
	}
	return "your text is encrypted in a copy\nopen it with: " + shell.Line("deploy-ssh", "secrets", "edit", path)
}

// stillInPlace refuses a link that has come into the path since [OpenFile], as a merge can bring one during an edit.
func (f *File) stillInPlace() error {
	now, err := resolve(f.Path)
	if err == nil && now != f.Path {
		return fmt.Errorf("a link has appeared meanwhile, and the path now leads to %q", now)
	}
	return err
}

// lockWait is far longer than a writer holds the lock of a folder.
const lockWait = 3 * time.Second

// lock keeps two that write at once from both seeing the old file. It gives up without an error: not every file system
// has locks, and each user who can read the folder can hold this one for ever.
func lock(dir *os.File) {
	for end := time.Now().Add(lockWait); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if err := unix.Flock(int(dir.Fd()), unix.LOCK_EX|unix.LOCK_NB); !errors.Is(err, unix.EWOULDBLOCK) {
			return
		}
	}
}

func (f *File) replace(text []byte) error {
	if err := f.stillInPlace(); err != nil {
		return err
	}
	// #nosec G301 -- a folder of the checkout for encrypted files, so the umask decides about the group
	if err := os.MkdirAll(filepath.Dir(f.Path), 0o775); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(f.Path))
	if err != nil {
		return err
	}
	defer func() { _ = dir.Close() }()
	lock(dir)
	if err := f.stillInPlace(); err != nil { // again, after that wait
		return err
	}
	now, err := readRegular(f.Path)
	switch {
	case err == nil && f.New, err == nil && !bytes.Equal(now, f.before), errors.Is(err, fs.ErrNotExist) && !f.New:
		return errors.New("somebody else has changed it meanwhile")
	case err != nil && !f.New:
		return err
	}
	// Everybody may read a new file, because it is encrypted. An existing one keeps its mode.
	if err := renameio.WriteFile(f.Path, text, 0o644, renameio.IgnoreUmask(), renameio.WithTempDir(dir.Name())); err != nil {
		return err
	}
	f.New, f.before = false, text
	return nil
}
