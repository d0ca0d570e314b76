package vault

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/crypto/ssh"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// PlainFile is a file on the deployer that may contain a secret, a private key or a password in plain text.
type PlainFile struct {
	// Use says what the file is for, such as "nodes.db.secrets.token".
	Use, Path string
}

// PlainFilesOf lists the files that some nodes name as the sources of their secrets, passwords and SSH keys.
func PlainFilesOf(nodes []nodemap.Node) []PlainFile {
	var files []PlainFile
	for _, n := range nodes {
		add := func(place string, source nodemap.Source) {
			paths := []string{source.File}
			words := commandWords(source)
			if i := slices.IndexFunc(words, printsFiles); i >= 0 {
				paths = slices.Concat(source.Command[1:], words[i+1:])
			}
			for _, path := range paths {
				if path != "" {
					files = append(files, PlainFile{place + " of node " + n.Name, path})
				}
			}
		}
		for place, source := range n.SecretPlaces() {
			add(place, source)
		}
		for _, stage := range n.Elevate {
			source, _ := stage.Password.Source()
			add("the "+stage.Program+" password", source)
		}
		add("the SSH key", nodemap.Source{File: n.SSH.Key})
		for _, option := range n.SSH.Options {
			if name, value, _ := strings.Cut(option, "="); strings.EqualFold(name, "IdentityFile") {
				add("the SSH key", nodemap.Source{File: strings.Trim(value, `"`)})
			}
		}
	}
	return files
}

// commandWords splits a source's command, and any script in it, into the words that may name files.
func commandWords(source nodemap.Source) []string {
	return strings.FieldsFunc(strings.Join(source.Command, " "), func(r rune) bool { return strings.ContainsRune(" \t\n'\"<|;", r) })
}

// Reads reports whether one of the paths leads to the file, or an age file or a command of the nodes' secrets does.
func Reads(local child.Local, nodes []nodemap.Node, paths []string, file string) bool {
	for _, p := range problems(nodes) {
		paths = slices.Concat(paths, commandWords(p.Source), []string{p.Source.Age})
	}
	info, err := os.Stat(file)
	return err == nil && slices.ContainsFunc(paths, func(path string) bool {
		other, err := os.Stat(reader{local: local}.path(path))
		return err == nil && os.SameFile(info, other)
	})
}

// printsFiles reports whether a word of a command or a script is a program that prints files as they are.
func printsFiles(word string) bool {
	return slices.Contains([]string{"cat", "head", "tail", "tr"}, filepath.Base(word))
}

// OwnKeyFiles lists the files with the keys that decrypt secrets on this machine.
func OwnKeyFiles(env []string) []PlainFile {
	var files []PlainFile
	for _, variable := range []string{settings.KeyAge, "SOPS_AGE_KEY_FILE", "SOPS_AGE_SSH_PRIVATE_KEY_FILE"} {
		if path := input.Value(child.Getenv(env, variable)); path != "" {
			files = append(files, PlainFile{"the key in $" + variable, path})
		}
	}
	for _, path := range usualFiles(env) {
		files = append(files, PlainFile{"your private key", path})
	}
	return files
}

// FindPlain returns the files in a tree that are copies of plain-text secrets, with their paths relative to the tree. It
// compares contents, because only Nix knows which files of a folder or a repository belong to a flake. Encrypted files
// and public keys don't count.
func FindPlain(local child.Local, files []PlainFile, tree string) ([]PlainFile, error) {
	type secret struct {
		use  string
		text []byte
	}
	bySize := map[int64][]secret{}
	read := map[string]bool{}
	for _, file := range files {
		path := reader{local: local}.path(file.Path)
		if read[path] {
			continue
		}
		read[path] = true
		// Nix can't have copied what this user can't read, and a pipe would lose its content.
		info, err := os.Stat(path)
		if err != nil || !info.Mode().IsRegular() || input.Secret.Check(info.Size()) != nil {
			continue
		}
		if text, err := os.ReadFile(path); err == nil && isPlainSecret(text) {
			size := int64(len(text))
			bySize[size] = append(bySize[size], secret{file.Use, text})
		}
	}
	if len(bySize) == 0 {
		return nil, nil
	}
	guard()

	var found []PlainFile
	err := filepath.WalkDir(tree, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		candidates := bySize[info.Size()]
		if len(candidates) == 0 {
			return nil
		}
		text, err := os.ReadFile(path) // #nosec G122 -- the content is only compared, never shown
		if i := slices.IndexFunc(candidates, func(s secret) bool { return bytes.Equal(s.text, text) }); i >= 0 {
			name := strings.TrimPrefix(path, tree+"/")
			found = append(found, PlainFile{candidates[i].use, name})
		}
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("looking for plain-text secrets: %w", err)
	}
	return found, nil
}

// isPlainSecret reports whether it would do harm to show a file that is named as a secret or a key.
func isPlainSecret(text []byte) bool {
	if len(bytes.TrimSpace(text)) == 0 || isAge(text) {
		return false
	}
	if bytes.Contains(text, []byte("PRIVATE KEY-----")) {
		_, err := ssh.ParseRawPrivateKey(text)
		return !errors.As(err, new(*ssh.PassphraseMissingError))
	}
	for _, sign := range []string{"ENC[AES256_GCM,", "-----BEGIN PGP MESSAGE", "$ANSIBLE_VAULT", "\x00GITCRYPT"} {
		if bytes.Contains(text, []byte(sign)) {
			return false
		}
	}
	// ssh.key may name a public key, to choose one of the agent's keys.
	_, _, options, rest, err := ssh.ParseAuthorizedKey(text)
	isPublicKey := err == nil && len(options)+len(rest) == 0 && !bytes.ContainsRune(bytes.TrimSpace(text), '\n')
	return !isPublicKey
}
