package ssh

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/inputfile"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// This file is about the files that ssh reads, where people have saved them in a form that it misreads.

// keyFor returns the file that ssh gets for the key file of the settings. That is a private copy in the clean form if the file
// has another one, as most have that a CI system makes of a variable. A file that ssh would refuse for its permissions gets no copy.
func (c *Client) keyFor(key string) (string, error) {
	// All nodes with this key share the copy, and so its check.
	type mended string
	path := c.absolute(key)
	once, _ := c.keys.LoadOrStore(mended(path), sync.OnceValues(func() (string, error) { return c.mend(path) }))
	return once.(func() (string, error))()
}

func (c *Client) mend(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || tooOpen(info) {
		return path, nil // checkKey says why
	}
	raw, _ := inputfile.Read(path, input.SSHKey) // checkKey reports the error
	clean := input.Lines(string(raw))
	if clean == string(raw) {
		return path, nil
	}
	name := fmt.Sprintf("key-%.8x", sha256.Sum256([]byte(path)))
	for _, ending := range []string{".pub", "-cert.pub"} {
		if beside, err := inputfile.Read(path+ending, input.SSHKey); err == nil {
			if _, err := c.Dir.Write(name+ending, input.Lines(string(beside))); err != nil {
				return "", err
			}
		}
	}
	return c.Dir.Write(name, clean)
}

// checkOwnKey checks the key file of the settings as ssh gets it. The error names the user's file.
func (c *Client) checkOwnKey(ctx context.Context, key, agent string) error {
	path, err := c.keyFor(key)
	if err != nil {
		return err
	}
	if err = c.checkKeyOnce(ctx, path, agent); err == nil || path == c.absolute(key) {
		return err
	}
	return errors.New(strings.ReplaceAll(err.Error(), path, c.absolute(key)))
}

// tooOpen is the rule of sshkey_perm_ok in OpenSSH's authfile.c.
func tooOpen(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return !ok || int(stat.Uid) == os.Getuid() && info.Mode().Perm()&0o077 != 0
}

// noKey says why ssh finds no key in a text, where its own words are "error in libcrypto" or "invalid format".
func noKey(text, words string) error {
	switch {
	case strings.TrimSpace(text) == "":
		return errors.New("it is empty; if it comes from a CI variable, this job may not have access to it")
	case strings.HasPrefix(text, "PuTTY-User-Key-File"):
		return errors.New("it is a PuTTY key; convert it with puttygen -O private-openssh")
	}
	return fmt.Errorf("%s\n%s", words, input.KeyForm)
}

// readConfig reads the operator's client configuration. ssh would take a byte order mark for a part of the first keyword.
func readConfig(path string) (string, error) {
	text, err := inputfile.Read(path, input.SSHFile)
	if err != nil {
		return "", fmt.Errorf("reading the client configuration: %w", err)
	}
	return string(input.Decode(text)), nil
}

// misread refuses a host that ssh would take for a new one, although one of its files has a line for it.
func (kc keyChecker) misread(ctx context.Context, h *checked) error {
	switch known := h.known(); {
	case h.unchecked:
	case known == nil && h.strictBy() == "" && !h.knownOnly:
		for _, file := range h.files {
			if err := hostkeys.Damaged(ctx, kc.client.Local, file, h.name); err != nil {
				return err
			}
		}
	case known != nil && !h.ours: // otherwise ssh gets the entries from us, see [keyChecker.give]
		if !slices.ContainsFunc(h.entries, func(e hostkeys.Entry) bool { return e.Trusts() && e.Hidden() == nil }) {
			return known.Hidden()
		}
	}
	return nil
}
