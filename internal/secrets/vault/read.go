package vault

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

var errEmpty = errors.New("the secret is empty")

// reader reads single secrets.
type reader struct {
	local child.Local
	keys  func() (keyring, error)
	// options has the values of options, and unread is why it has none.
	options map[nodemap.KeyText]redact.Secret
	unread  error
	// digests, if not nil, gets the digest of each age file, by path.
	digests *sync.Map
}

// read returns the text of a secret, exactly as its source has it.
func (r reader) read(ctx context.Context, source nodemap.Source) (redact.Secret, error) {
	var text []byte
	err := command.Verify(ctx, r.local, append([]string{source.Age}, source.Command...)...)
	switch {
	case err != nil:
	case source.Age != "":
		text, err = r.readAge(ctx, source.Age)
	case source.Option != nodemap.KeyText{}:
		text, err = []byte(r.options[source.Option].Reveal()), r.unread
	case source.File != "":
		text, err = r.readPlain(ctx, source.File, source.AsItIs)
	case len(source.Command) > 0:
		text, err = r.run(ctx, source.Command)
	default:
		err = errors.New("the map doesn't say where the secret is")
	}
	switch {
	case err != nil:
		return redact.Secret{}, err
	case len(bytes.TrimSpace(text)) == 0:
		return redact.Secret{}, errEmpty
	}
	if err := cmp.Or(input.Secret.Check(int64(len(text))), checkCheckedOut(text)); err != nil {
		return redact.Secret{}, err
	}
	return redact.New(string(text)), nil
}

// lfsPointer matches a pointer of Git LFS, also after a command has taken only its first line or removed its line breaks.
var lfsPointer = regexp.MustCompile(`^version https://git-lfs\.github\.com/spec/v1\s*($|ext-\d|oid sha256:)`)

// checkCheckedOut refuses what git leaves in a working tree when the filter that would restore a file's content hasn't run.
func checkCheckedOut(text []byte) error {
	switch {
	case bytes.HasPrefix(text, []byte("\x00GITCRYPT\x00")): // its key files, which are real secrets, begin with GITCRYPTKEY
		return errors.New("it is still encrypted with git-crypt; run git-crypt unlock in its repository")
	case lfsPointer.Match(text):
		return errors.New("it is only a Git LFS pointer; run git lfs pull in its repository")
	}
	return nil
}

func (r reader) readAge(ctx context.Context, file string) ([]byte, error) {
	text, err := r.readFile(ctx, file, input.SecretFile)
	if err != nil {
		return nil, err
	}
	if r.digests != nil {
		r.digests.Store(file, sha256.Sum256(text))
	}
	keys, err := r.keys()
	if err != nil {
		return nil, err
	}
	return keys.decrypt(file, text)
}

func (r reader) readPlain(ctx context.Context, file string, ofHive bool) ([]byte, error) {
	if real, err := filepath.EvalSymlinks(r.path(file)); err == nil && !ofHive && strings.HasPrefix(real, "/nix/store/") {
		return nil, fmt.Errorf("it leads to %s, and everybody on this machine can read the Nix store; encrypt the secret with deploy-ssh secrets edit, and write age = FILE", real)
	}
	text, err := r.readFile(ctx, file, input.Secret)
	switch {
	case err != nil:
	case isAge(text) && !ofHive:
		return nil, errors.New("it is encrypted; write age instead of file")
	case sopsMAC.Match(text) && !bytes.ContainsRune(text, 0): // an archive may have such a file in it
		return nil, fmt.Errorf(`it is still encrypted with sops; write command = [ "sops" "--decrypt" %q ] instead of file, or keyCommand in a hive`, r.path(file))
	}
	return text, err
}

// sopsMAC matches the checksum that sops adds to each file, in YAML, JSON, dotenv and INI.
var sopsMAC = regexp.MustCompile(`(?:\b|sops_)mac"?\s*[:=]\s*["']?ENC\[AES256_GCM,`)

func (r reader) path(file string) string {
	if rest, ok := strings.CutPrefix(file, "~/"); ok {
		return filepath.Join(child.Getenv(r.local.Env, "HOME"), rest)
	}
	if filepath.IsAbs(file) {
		return file
	}
	return filepath.Join(r.local.Dir, file)
}

// Descriptors is the folder in which the open files of this process have their numbers as names.
const Descriptors = "/dev/fd/"

// openFile opens a file. It uses a descriptor as it is: Linux would open its file anew, which fails for a socket and for
// a file of another user.
func openFile(path string) (*os.File, error) {
	number, is := strings.CutPrefix(path, Descriptors)
	fd, err := strconv.Atoi(number)
	if !is || err != nil {
		return os.Open(path)
	}
	if fd, err = unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0); err != nil {
		return nil, err
	}
	return os.NewFile(uintptr(fd), path), nil
}

// readFile reads a file, which may be a pipe that nobody writes to.
func (r reader) readFile(ctx context.Context, file string, limit input.Limit) ([]byte, error) {
	type result struct {
		text []byte
		err  error
	}
	done := make(chan result, 1)
	// A pipe can't be closed while it is being opened, so this may stay behind until the program ends.
	go func() {
		opened, err := openFile(r.path(file))
		if err != nil {
			done <- result{nil, err}
			return
		}
		defer func() { _ = opened.Close() }()
		text, err := limit.Read(opened)
		done <- result{text, err}
	}()
	select {
	case got := <-done:
		if failed, ok := errors.AsType[*os.PathError](got.err); ok {
			return nil, failed.Err // the problem names the file
		}
		return got.text, got.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// run returns what a command prints. What it prints if it fails is not shown, because it may have the secret in it.
func (r reader) run(ctx context.Context, words []string) ([]byte, error) {
	if _, err := r.local.Find(words[0]); err != nil {
		if strings.Contains(words[0], " ") {
			return nil, errors.New("there is no such program; write the program and each argument as items of their own")
		}
		return nil, fmt.Errorf("there is no program %s in PATH", words[0])
	}
	result, err := r.local.Run(ctx, child.Command{
		Name: words[0], Args: words[1:], Subject: "it", Limit: input.Secret,
		// GnuPG's agent asks on the terminal that this names.
		Env: []string{"GPG_TTY="},
	})
	if err == nil {
		return result.Stdout, nil
	}
	var failed *child.Error
	if !errors.As(err, &failed) {
		return nil, err
	}
	again := "; what it printed may have secrets in it and is not shown: run it yourself to see that"
	switch {
	case errors.As(err, new(*input.TooLarge)):
		return nil, fmt.Errorf("it prints too much: %w", failed.Cause)
	case asks(failed.Stderr):
		return nil, errors.New("it wants to ask something on the terminal, which a run never does; unlock it first, by running it yourself")
	case failed.ExitCode == 127:
		return nil, errors.New("it calls a program that was not found (exit code 127)")
	case failed.Cause != nil:
		return nil, fmt.Errorf("%w%s", failed.Cause, again)
	}
	return nil, fmt.Errorf("it ended with exit code %d%s", failed.ExitCode, again)
}

// asks reports whether an error of a program means that it has no terminal to ask on.
func asks(words string) bool {
	marks := []string{"/dev/tty", "Inappropriate ioctl for device", "not a terminal", "not a tty", "No pinentry", "cannot open terminal"}
	return slices.ContainsFunc(marks, func(known string) bool { return strings.Contains(words, known) })
}
