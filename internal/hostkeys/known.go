package hostkeys

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"golang.org/x/crypto/ssh"
)

// Entry is a line of a known_hosts file that applies to a host.
type Entry struct {
	File string
	// Line counts from 1. It is 0 if File names another source than a file.
	Line int
	// Text is the line of the file, in its clean form.
	Text string
	// Marker is "cert-authority", "revoked", or empty for a plain host key.
	Marker string
	// Key is the key's type and base64 form.
	Key string
}

// Trusts reports whether the entry names a key to trust, not a revoked one.
func (e Entry) Trusts() bool { return e.Marker != "revoked" }

// Same reports whether two entries say the same about one key, wherever they stand.
func (e Entry) Same(other Entry) bool { return e.Marker == other.Marker && e.Key == other.Key }

// Shared reports whether the line may protect other hosts, too.
func (e Entry) Shared() bool {
	return e.Marker == "cert-authority" || strings.ContainsAny(e.hosts(), "*?")
}

// For is the entry as a line of a known_hosts file, for another name or pattern.
func (e Entry) For(name string) string {
	line := name + " " + e.Key + "\n"
	if e.Marker != "" {
		return "@" + e.Marker + " " + line
	}
	return line
}

// hosts are the names and patterns for which the line speaks.
func (e Entry) hosts() string {
	fields := strings.Fields(e.Text)
	if e.Marker != "" && len(fields) > 0 {
		fields = fields[1:]
	}
	if len(fields) > 0 {
		return fields[0]
	}
	return ""
}

// String is the key's fingerprint with its place, and for whom else the line speaks.
func (e Entry) String() string {
	others := ""
	if e.Marker == "cert-authority" {
		others = ", an authority"
	}
	if hosts := e.hosts(); strings.ContainsAny(hosts, "*?,") {
		others += ", for all of " + hosts
	}
	if e.Line == 0 {
		return fmt.Sprintf("%s (%s%s)", Fingerprint(e.Key), e.File, others)
	}
	return fmt.Sprintf("%s (%s line %d%s)", Fingerprint(e.Key), e.File, e.Line, others)
}

// lookUpTimeout bounds one look into a known_hosts file.
const lookUpTimeout = 30 * time.Second

// LookUp returns the entries that a known_hosts file has for a name, as ssh-keygen(1)
// finds them in its clean form: hashed names, patterns and markers are read by OpenSSH itself.
// ssh may not see them all, see [Entry.Hidden]. A file that is missing or unreadable has none.
func LookUp(ctx context.Context, runner child.Runner, file, name string) ([]Entry, error) {
	text, err := read(file)
	if err != nil {
		return nil, err
	}
	return search(ctx, runner, file, input.Lines(text), name)
}

// search looks a name up in a text that stands for the file.
func search(ctx context.Context, runner child.Runner, file, text, name string) ([]Entry, error) {
	if strings.TrimSpace(text) == "" {
		return nil, nil
	}
	out, isMissing, err := keygen(ctx, runner, "looking "+name+" up in "+file, text, "-F", name, "-f", "/dev/stdin")
	if isMissing || err != nil {
		return nil, err
	}
	return parseFound(file, out), nil
}

// keygen asks ssh-keygen about a text. Its exit code 1 is an answer, not an error.
func keygen(ctx context.Context, runner child.Runner, subject, text string, args ...string) (out []byte, exitedWith1 bool, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, lookUpTimeout, fmt.Errorf("no answer within %v", lookUpTimeout))
	defer cancel()
	result, err := runner.Run(ctx, child.Command{Name: "ssh-keygen", Args: args, Stdin: strings.NewReader(text), Subject: subject})
	if failed, ok := errors.AsType[*child.Error](err); ok && failed.ExitCode == 1 && failed.Cause == nil {
		return nil, true, nil
	}
	return result.Stdout, false, err
}

// RevokedIn returns the entries of a known_hosts file that revoke a key, for any host. A file that can't be read has none.
func RevokedIn(file string) (all []Entry, err error) {
	text, err := read(file)
	if err != nil {
		return nil, err
	}
	for i, line := range strings.Split(input.Lines(text), "\n") {
		if !strings.Contains(line, "@revoked") {
			continue
		}
		if e, ok := ParseLine(strings.TrimSpace(line)); ok && !e.Trusts() {
			e.File, e.Line = file, i+1
			all = append(all, e)
		}
	}
	return all, nil
}

// parseFound reads what `ssh-keygen -F` prints: for each entry a comment that
// ends in "found: line N MARKER", and the line.
func parseFound(file string, out []byte) []Entry {
	var entries []Entry
	line := 0
	for text := range strings.Lines(string(out)) {
		text = strings.TrimRight(text, "\r\n")
		if _, found, ok := strings.Cut(text, " found: line "); ok && strings.HasPrefix(text, "# Host ") {
			number, _, _ := strings.Cut(found, " ")
			line, _ = strconv.Atoi(number)
			continue
		}
		if e, ok := ParseLine(text); ok {
			e.File, e.Line = file, line
			entries = append(entries, e)
		}
	}
	return entries
}

// ParseLine reads one line of a known_hosts file; ok is false if it has no entry. The key says what its type is: OpenSSH
// has several names for some, and ssh.ParseKnownHosts accepts only one.
func ParseLine(text string) (e Entry, ok bool) {
	e.Text = text
	fields := strings.Fields(text)
	if len(fields) > 0 && strings.HasPrefix(fields[0], "@") {
		e.Marker, fields = fields[0][1:], fields[1:]
	}
	if len(fields) < 3 || strings.HasPrefix(strings.TrimSpace(text), "#") {
		return Entry{}, false
	}
	blob, err := base64.StdEncoding.DecodeString(fields[2])
	if err != nil {
		return Entry{}, false
	}
	key, err := ssh.ParsePublicKey(blob)
	if err != nil {
		return Entry{}, false
	}
	if certificate, is := key.(*ssh.Certificate); is && !e.Trusts() {
		key = certificate.Key // ssh compares only the key
	}
	e.Key = authorized(key)
	return e, true
}

func authorized(key ssh.PublicKey) string {
	return strings.TrimSpace(string(ssh.MarshalAuthorizedKey(key)))
}

// Fingerprint is what ssh shows of a public key: its type and SHA256 hash.
func Fingerprint(publicKey string) string {
	key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(publicKey))
	if err != nil {
		return "no readable key"
	}
	return Label(key.Type()) + " " + ssh.FingerprintSHA256(key)
}

// Label is a key type as OpenSSH names it to people, such as ED25519 for ssh-ed25519.
func Label(keyType string) string {
	switch {
	case strings.HasPrefix(keyType, "ecdsa-sha2-"):
		return "ECDSA"
	case strings.HasPrefix(keyType, "sk-ssh-ed25519"):
		return "ED25519-SK"
	case strings.HasPrefix(keyType, "sk-ecdsa-sha2-"):
		return "ECDSA-SK"
	}
	return strings.ToUpper(strings.TrimPrefix(keyType, "ssh-"))
}
