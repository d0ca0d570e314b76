package nar_test

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar/nartest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestArchiveIsNixs(t *testing.T) {
	tooltest.Need(t, "nix-store")
	root, _ := nartest.New(t)
	for _, path := range []string{nartest.Small, nartest.Large, nartest.Small + "/bin/tool", nartest.Small + "/link"} {
		want, err := exec.CommandContext(t.Context(), "nix-store", "--dump", root+path).Output()
		if err != nil {
			t.Fatal(err)
		}
		var got bytes.Buffer
		if err := nar.Write(&got, root+path, uint64(len(want))); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(want, got.Bytes()) {
			t.Errorf("the archive of %s differs from nix-store --dump", path)
		}
	}
	if err := nar.Write(io.Discard, "/dev/null", 0); err == nil {
		t.Error("a device was packed")
	}
	if err := nar.Write(io.Discard, root+"/none", 0); err == nil {
		t.Error("a missing path was packed")
	}
}

// readsItself counts the calls of ReadFrom.
type readsItself struct {
	io.Writer
	calls int
}

func (w *readsItself) ReadFrom(r io.Reader) (int64, error) {
	w.calls++
	return io.Copy(w.Writer, r)
}

// zstd's ReadFrom would end a block at each large file.
func TestWriteAvoidsReadFrom(t *testing.T) {
	root, paths := nartest.New(t)
	w := &readsItself{Writer: io.Discard}
	if err := nar.Write(w, root+nartest.Large, paths[1].NarSize); err != nil || w.calls > 0 {
		t.Errorf("ReadFrom was called %d times: %v", w.calls, err)
	}
}

// The same files have two archives, and the store's record says which one counts.
func TestCaseHack(t *testing.T) {
	tooltest.Need(t, "nix-store")
	dir := t.TempDir()
	write := func(name string) {
		if err := os.WriteFile(dir+"/"+name, []byte(name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Mkdir(dir+"/e~nix~case~hack~1", 0o755); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"E", "e2", "e~nix~case~hack~1/Eterm", "e~nix~case~hack~1/eterm~nix~case~hack~1"} {
		write(name)
	}
	for _, hack := range []string{"true", "false"} {
		want, err := exec.CommandContext(t.Context(), "nix-store", "--option", "use-case-hack", hack, "--dump", dir).Output()
		if err != nil || bytes.Contains(want, []byte("\x00e\x00")) != (hack == "true") {
			t.Fatalf("use-case-hack = %s: %v, %q", hack, err, want)
		}
		var got bytes.Buffer
		if err := nar.Write(&got, dir, uint64(len(want))); err != nil || !bytes.Equal(want, got.Bytes()) {
			t.Errorf("use-case-hack = %s: the archive differs from nix-store --dump: %v", hack, err)
		}
	}
	write("e2~nix~case~hack~1")
	if err := nar.Write(io.Discard, dir, 0); err == nil || !strings.Contains(err.Error(), "have one name") {
		t.Errorf("one name twice: %v", err)
	}
}
