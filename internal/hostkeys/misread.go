package hostkeys

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/inputfile"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
)

// ssh passes over each line of a known_hosts file that it can't read, without a word, and then takes the host for a new
// one (hostkeys_foreach_file in hostfile.c). This file finds such lines.

const saveAs = "save the file as UTF-8 without a byte order mark, with plain spaces and the line ends of Unix"

// read returns the text of a regular file; it is empty for any other, and for one that can't be read. One that is too large
// is an error, because ssh would still read it, and so knows keys that we don't.
func read(file string) (string, error) {
	if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
		return "", nil
	}
	text, err := inputfile.Read(file, input.SSHFile)
	if errors.As(err, new(*input.TooLarge)) {
		return "", err
	}
	return string(text), nil
}

// Hidden returns an error if ssh doesn't see the entry when it reads the file itself.
func (e Entry) Hidden() error {
	words := strings.Fields(e.Text)
	if n := slices.IndexFunc(words, func(word string) bool { return strings.HasPrefix(word, "AAAA") }); n >= 0 {
		words = words[:n+1] // without the comment
	}
	raw, err := read(e.File)
	if err != nil {
		return err
	}
	for line := range strings.Lines(raw) {
		seen := strings.FieldsFunc(strings.TrimRight(line, "\r\n"), func(r rune) bool { return r == ' ' || r == '\t' })
		if len(seen) >= len(words) && slices.Equal(seen[:len(words)], words) {
			return nil
		}
	}
	if raw != input.Lines(raw) {
		return fmt.Errorf("ssh doesn't see the host key in line %d of %s\n%s", e.Line, e.File, saveAs)
	}
	return nil // the file has changed
}

var (
	// keyType matches the types that we can read. A later ssh may know more.
	keyType = regexp.MustCompile(`^(ssh-ed25519|ssh-rsa|ecdsa-sha2-nistp(256|384|521))$`)
	// gluedKey is a key with the next line right behind it.
	gluedKey = regexp.MustCompile(`^(AAAAC3.{62}|AAAA[A-Za-z0-9+/]+=+)`)
	// loneCR is a carriage return in the middle of what ssh takes for a line.
	loneCR = regexp.MustCompile(`\r[ \t]*\S`)
)

// anyKey makes a line whole, for ssh-keygen to match its names.
const anyKey = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

// Damaged returns an error if a line of the file was meant to hold a key for the name, but nobody can read it: the
// key is cut or wrapped, the names have blanks between them, or two lines have become one.
func Damaged(ctx context.Context, runner child.Runner, file, name string) error {
	text, err := read(file)
	if err != nil {
		return err
	}
	if strings.Contains(text, "\x00") { // as after PowerShell's >>
		return fmt.Errorf("ssh can't read all of %s, which may have a key for %s\n%s", file, name, saveAs)
	}
	if loneCR.MatchString(text) {
		return fmt.Errorf("lines of %s end in CR alone, so ssh reads them as one and may miss a key for %s\n%s", file, name, saveAs)
	}
	var meant strings.Builder
	for line := range strings.Lines(input.Lines(text)) {
		if hosts := lostHosts(line); hosts != "" {
			meant.WriteString(hosts + " " + anyKey)
		}
		meant.WriteByte('\n')
	}
	found, err := search(ctx, runner, file, meant.String(), name)
	if len(found) == 0 {
		return err
	}
	return fmt.Errorf("line %d of %s is for %s, but ssh can't read its key, and would trust any\nwrite it as NAME,NAME TYPE KEY in a line of its own, or remove it", found[0].Line, file, name)
}

// lostHosts are the names and patterns in a line whose keys ssh doesn't see, with commas between them.
func lostHosts(line string) string {
	words := strings.Fields(line)
	first := slices.IndexFunc(words, keyType.MatchString)
	if first < 1 || words[0][0] == '#' || words[0] == "@revoked" {
		return ""
	}
	var hosts []string
	if _, ok := ParseLine(line); !ok {
		hosts = slices.Clone(words[:first])
	}
	for i := first + 2; i+1 < len(words) && !strings.HasPrefix(words[i-1], "#"); i++ {
		if keyType.MatchString(words[i]) && strings.HasPrefix(words[i+1], "AAAA") {
			hosts = append(hosts, gluedKey.ReplaceAllString(words[i-1], ""))
		}
	}
	return strings.Join(hosts, ",")
}

// EndLine gives a file its final newline, if it lacks one. OpenSSH 9.2 adds a first key right behind the last one, and
// then reads neither.
func EndLine(file string) error {
	if text, err := read(file); text == "" || strings.HasSuffix(text, "\n") {
		return err
	}
	opened, err := os.OpenFile(file, os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = opened.WriteString("\n")
	return errors.Join(err, opened.Close())
}
