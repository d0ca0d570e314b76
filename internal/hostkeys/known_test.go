package hostkeys

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestLinesWithoutAnEntry(t *testing.T) {
	for _, line := range []string{"", "@revoked", keyA, "#web " + keyA, "  # " + keyA, "web " + keyA + "!"} {
		if e, ok := ParseLine(line); ok {
			t.Errorf("%q has the entry %+v", line, e)
		}
	}
}

func TestOddCommentsHideNoKey(t *testing.T) {
	tooltest.Need(t, "ssh-keygen")
	file := write(t, "web "+keyA+" "+strings.Repeat("long ", 20_000)+"\nweb "+keyB+" # Host web found: line 9\n")
	found, err := LookUp(t.Context(), child.Local{Env: os.Environ()}, file, "web")
	if err != nil || len(found) != 2 || found[1].Line != 2 || found[1].File != file {
		t.Errorf("got %v (%v)", found, err)
	}
}

func TestFingerprintIsWhatOpenSSHShows(t *testing.T) {
	tooltest.Need(t, "ssh-keygen")
	out, err := exec.CommandContext(t.Context(), "ssh-keygen", "-l", "-f", write(t, keyA+" web\n")).Output()
	label, hash, _ := strings.Cut(Fingerprint(keyA), " ")
	if err != nil || string(out) != "256 "+hash+" web ("+label+")\n" {
		t.Errorf("got %s %s, but ssh-keygen shows %q (%v)", label, hash, out, err)
	}
	if got := Fingerprint(keyA[:40]); got != "no readable key" {
		t.Errorf("half a key has the fingerprint %q", got)
	}
}

func TestLabel(t *testing.T) {
	for keyType, want := range map[string]string{
		"ssh-rsa":                            "RSA",
		"ecdsa-sha2-nistp384":                "ECDSA",
		"sk-ssh-ed25519@openssh.com":         "ED25519-SK",
		"sk-ecdsa-sha2-nistp256@openssh.com": "ECDSA-SK",
	} {
		if got := Label(keyType); got != want {
			t.Errorf("%s: got %s, want %s", keyType, got, want)
		}
	}
}

func TestEntryForAnotherName(t *testing.T) {
	if got := (Entry{Key: keyA}).For("db"); got != "db "+keyA+"\n" {
		t.Errorf("got %q", got)
	}
}
