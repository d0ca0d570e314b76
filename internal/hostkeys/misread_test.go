package hostkeys

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"golang.org/x/sys/unix"
)

func TestEndLine(t *testing.T) {
	for text, want := range map[string]string{"": "", "a\n": "a\n", "a\nb": "a\nb\n"} {
		file := write(t, text)
		if err := EndLine(file); err != nil || textOf(t, file) != want {
			t.Errorf("%q becomes %q (%v), want %q", text, textOf(t, file), err, want)
		}
	}
}

func TestEndLineOfAReadOnlyFile(t *testing.T) {
	dropRoot(t)
	file := write(t, "a")
	must(t, os.Chmod(file, 0o400))
	if err := EndLine(file); !errors.Is(err, os.ErrPermission) {
		t.Errorf("got %v", err)
	}
}

func TestDamagedNamesTheLine(t *testing.T) {
	tooltest.Need(t, "ssh-keygen")
	file := write(t, "# servers\n\ndb "+keyB+"\nweb "+keyA[:40])
	if err := Damaged(t.Context(), child.Local{Env: os.Environ()}, file, "web"); !strings.HasPrefix(fmt.Sprint(err), "line 4 of") {
		t.Errorf("got %v", err)
	}
}

func TestSoundFileNeedsNoKeygen(t *testing.T) {
	file := write(t, "web "+keyA+"\n# web "+keyB+"\n")
	must(t, Damaged(t.Context(), brokenKeygen("exit 2"), file, "web"))
}

func TestRemovedLineIsNotHidden(t *testing.T) {
	must(t, Entry{File: write(t, "db "+keyB+"\n"), Text: "web " + keyA}.Hidden())
}

func TestAPipeHasNoKeys(t *testing.T) {
	pipe := filepath.Join(t.TempDir(), "known_hosts")
	must(t, unix.Mkfifo(pipe, 0o600))
	if got, err := RevokedIn(pipe); got != nil || err != nil { // reading it would never end
		t.Errorf("got %v", got)
	}
}

func textOf(t *testing.T, file string) string {
	t.Helper()
	text, err := read(file)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// If it counted as empty, a known host would be a new one, and a revoked key a good one.
func TestATooLargeFileIsAnError(t *testing.T) {
	file := write(t, "")
	if err := os.Truncate(file, input.SSHFile.Bytes+1); err != nil {
		t.Fatal(err)
	}
	_, lookingUp := LookUp(t.Context(), nil, file, "web")
	_, revoking := RevokedIn(file)
	_, listing := Listed(t.Context(), nil, file, nil)
	for _, err := range []error{lookingUp, revoking, listing} {
		if !errors.As(err, new(*input.TooLarge)) || !strings.Contains(err.Error(), file) {
			t.Errorf("expected an error about the size of %s, got %v", file, err)
		}
	}
}
