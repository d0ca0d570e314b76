package hostkeys

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"golang.org/x/crypto/ssh"
)

// brokenKeygen runs a script in place of ssh-keygen.
type brokenKeygen string

func (script brokenKeygen) Run(ctx context.Context, c child.Command) (child.Result, error) {
	c.Name, c.Args = "sh", []string{"-c", string(script)}
	return child.Local{Env: os.Environ()}.Run(ctx, c)
}

// interruptedKeygen exits with the code for "not found" because it was told to stop.
type interruptedKeygen struct{}

func (interruptedKeygen) Run(context.Context, child.Command) (child.Result, error) {
	return child.Result{}, &child.Error{ExitCode: 1, Cause: context.DeadlineExceeded}
}

// "No saved key" would make a known host a new one, whose key is trusted.
func TestFailedKeygenIsNoAnswer(t *testing.T) {
	for name, runner := range map[string]child.Runner{
		"it has a fatal error": brokenKeygen("echo 'No user exists for uid 1234' >&2; exit 255"),
		"it lacks a library":   brokenKeygen("exit 127"),
		"its wrapper fails":    brokenKeygen("exit 2"),
		"it is killed":         brokenKeygen("kill -KILL $$"),
		"it takes too long":    interruptedKeygen{},
		"it is not installed":  child.Local{Env: []string{"PATH=" + t.TempDir()}},
	} {
		if _, err := LookUp(t.Context(), runner, write(t, "web "+keyA), "web"); err == nil {
			t.Errorf("%s: the host counts as new", name)
		}
		if Damaged(t.Context(), runner, write(t, "web "+keyA[:40]), "web") == nil {
			t.Errorf("%s: a damaged line goes unnoticed", name)
		}
		if _, err := Listed(t.Context(), runner, write(t, krlMagic), []string{keyA}); err == nil {
			t.Errorf("%s: the revocation list counts as read", name)
		}
	}
}

func TestKnownHostsAfterAnEdit(t *testing.T) {
	tooltest.Need(t, "ssh-keygen")
	runner := child.Local{Env: os.Environ()}
	for _, tt := range []struct{ name, text, want string }{
		{"a sound file", "db " + keyB + "\nweb\t" + keyA + " root@web\n", "known"},
		{"no comment", "web " + keyA, "known"},
		{"line ends of Windows", "web " + keyA + "\r\n", "known"},
		{"a byte order mark before the host", "\uFEFFweb " + keyA + "\n", "hidden"},
		{"a byte order mark before another host", "\uFEFFdb " + keyB + "\n\nweb\t" + keyA + "\n", "known"},
		{"a no-break space in the comment", "\uFEFFdb " + keyB + "\nweb " + keyA + " Ann's\u00a0host\n", "known"},
		{"two wrapped keys", "db " + keyB[:40] + "\nweb " + keyA[:40], "damaged"},
		{"a comment about DNS", "db " + keyB + " web has AAAA records", "new"},
		{"only its other key is visible", "\uFEFFweb " + keyA + "\nweb " + keyB + "\n", "hidden"},
		{"a wrapped key", "web " + keyA[:40] + "\n" + keyA[40:], "damaged"},
		{"another host's wrapped key", "db " + keyA[:40], "new"},
		{"a space between the names", "db web " + keyA, "damaged"},
		{"a missing newline", "db " + keyB + "web " + keyA, "damaged"},
		{"two joined lines", "db " + keyB + " web " + keyA, "damaged"},
		{"a line that is commented out", "# web " + keyA, "new"},
		{"a key in a comment", "db " + keyB + " # web " + keyA, "new"},
		{"a comment that names a type", "db " + keyB + " web ssh-rsa before ssh-rsa", "new"},
		{"a key without a name", keyA, "new"},
		{"a damaged revocation", "@revoked web " + keyA[:40], "new"},
	} {
		file, got := write(t, tt.text), "new"
		found, err := LookUp(t.Context(), runner, file, "web")
		switch {
		case Damaged(t.Context(), runner, file, "web") != nil:
			got = "damaged"
		case len(found) > 0 && found[0].Hidden() != nil:
			got = "hidden"
		case len(found) > 0:
			got = "known"
		}
		if got != tt.want || err != nil {
			t.Errorf("%s: web is %s (%v), want %s", tt.name, got, err, tt.want)
		}
	}
}

func TestWhomALineSpeaksFor(t *testing.T) {
	own, _ := ParseLine("web " + keyA)
	for _, tt := range []struct {
		line, shown  string
		shared, same bool
	}{
		{"web " + keyA, "", false, true},
		{"web " + keyB, "", false, false},
		{"web,10.0.0.1 " + keyA, ", for all of web,10.0.0.1", false, true},
		{"web? " + keyA, ", for all of web?", true, true},
		{"@cert-authority web " + keyA, ", an authority", true, false},
		{"@revoked * " + keyA, ", for all of *", true, false},
	} {
		e, _ := ParseLine(tt.line)
		e.File, e.Line = "file", 3
		renamed, _ := ParseLine(e.For("db"))
		got := fmt.Sprint(e, e.Shared(), e.Same(own), renamed.Same(e))
		if want := fmt.Sprintf("%s (file line 3%s) %t %t true", Fingerprint(e.Key), tt.shown, tt.shared, tt.same); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
	pin := Entry{File: "the map", Marker: "revoked", Key: keyA}
	if got := pin.String(); !strings.HasPrefix(got, "ED25519 SHA256:") || !strings.HasSuffix(got, " (the map)") {
		t.Errorf("an entry without a line is shown as %s", got)
	}
}

func TestWhereAKeyIsRevoked(t *testing.T) {
	tooltest.Need(t, "ssh-keygen")
	runner, krl := child.Local{Env: os.Environ()}, filepath.Join(t.TempDir(), "krl")
	list := write(t, "#"+keyA+"\n"+keyB+" stolen\n")
	if _, err := runner.Run(t.Context(), child.Command{Name: "ssh-keygen", Args: []string{"-k", "-f", krl, list}}); err != nil {
		t.Fatal(err)
	}
	for file, line := range map[string]int{list: 2, krl: 0} {
		got, err := Listed(t.Context(), runner, file, []string{"no key", keyA, keyB})
		if want := []Entry{{File: file, Line: line, Marker: "revoked", Key: keyB}}; err != nil || !slices.Equal(got, want) {
			t.Errorf("got %v (%v), want %v", got, err, want)
		}
	}
	if _, err := Listed(t.Context(), runner, krl+".missing", []string{keyA}); err == nil {
		t.Error("a missing list revokes nothing")
	}
	got, _ := RevokedIn(write(t, "web "+keyA+"\nweb "+keyA+" not @revoked\n@revoked db "+keyB+"\n"))
	if len(got) != 1 || got[0].Line != 3 {
		t.Errorf("known_hosts revokes %v", got)
	}
}

func TestCertificatesThatAHostShows(t *testing.T) {
	authority, err := ssh.NewSignerFromKey(ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	key, _, _, _, keyErr := ssh.ParseAuthorizedKey([]byte(keyA))
	if err := errors.Join(err, keyErr); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		host   string
		change func(*ssh.Certificate)
		flaw   string
	}{
		{"web.example", nil, ""},
		{"[web.example]:2222", nil, ""},
		{"web.test", nil, "is not for this name"},
		{"web.example", func(c *ssh.Certificate) { c.ValidBefore = 1 }, "has expired"},
		{"web.example", func(c *ssh.Certificate) { c.ValidAfter = 1 << 40 }, "is not valid yet"},
		{"web.example", func(c *ssh.Certificate) { c.CertType = ssh.UserCert }, "is not valid"},
	} {
		c := &ssh.Certificate{Key: key, CertType: ssh.HostCert, ValidPrincipals: []string{"db", "*.example"}, ValidBefore: ssh.CertTimeInfinity}
		if tt.change != nil {
			tt.change(c)
		}
		if err := c.SignCert(rand.Reader, authority); err != nil {
			t.Fatal(err)
		}
		want := Shown{Node: true, Host: tt.host, Key: keyA, Certified: true, Flaw: tt.flaw}
		if tt.flaw == "" {
			want.Authority = authorized(authority.PublicKey())
		}
		const torn = "hop\nhop gw ssh-ed25519 A\nhop gw ssh-ed25519 AAAA\n"
		if got := ParseRecord(torn + "node " + tt.host + " " + authorized(c)); !slices.Equal(got, []Shown{want}) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestWhoCanChangeSavedKeys(t *testing.T) {
	const missing, sticky = 0, os.ModeSticky | 0o777
	for _, tt := range []struct {
		name                       string
		folder, file               os.FileMode
		exposed, taken, chmodHelps bool
	}{
		{"a private file", 0o700, 0o600, false, false, true},
		{"everybody can read it", 0o755, 0o644, false, false, true},
		{"the group can write to it", 0o700, 0o620, true, true, true},
		{"others can replace it", 0o707, 0o600, true, true, true},
		{"our file in /tmp", sticky, 0o600, false, true, false},
		{"anybody can create it in /tmp", sticky, missing, true, true, false},
		{"the group can create it", 0o770, missing, true, true, false},
		{"no file yet", 0o700, missing, false, false, false},
		{"no folder yet", missing, missing, false, false, false},
	} {
		dir := filepath.Join(t.TempDir(), ".ssh")
		file := filepath.Join(dir, "known_hosts")
		var err error
		if tt.folder != missing {
			err = errors.Join(os.Mkdir(dir, 0o700), os.Chmod(dir, tt.folder))
		}
		if tt.file != missing {
			err = errors.Join(err, os.WriteFile(file, nil, 0o600), os.Chmod(file, tt.file))
		}
		if err != nil {
			t.Fatal(err)
		}
		if Exposed(file) != tt.exposed || CanProtect(file) != tt.chmodHelps || !CanSave(file) {
			t.Errorf("%s: exposed %t, chmod helps %t, ssh can save %t", tt.name, Exposed(file), CanProtect(file), CanSave(file))
		}
		if got := Editable(file); (got == ByUs) != (tt.file != missing) {
			t.Errorf("%s: the editor is %d", tt.name, got)
		}
		if err := (Places{Write: file}).Prepare(); errors.Is(err, ErrTaken) != tt.taken {
			t.Errorf("%s: preparing it: %v", tt.name, err)
		}
	}
	if Editable("/nix/store/00000000000000000000000000000000-ssh_known_hosts") != ByNobody {
		t.Error("a file in the Nix store counts as editable")
	}
}
