package storefiles

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/klauspost/compress/zstd"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// cpio makes an archive of names and texts.
func cpio(entries ...string) (archive []byte) {
	pad := func(to int) { archive = append(archive, make([]byte, (to-len(archive)%to)%to)...) }
	for entry := range slices.Chunk(append(entries, "TRAILER!!!", ""), 2) {
		archive = fmt.Appendf(archive, "070701%048X%08X%032X%08X%08X%s\x00", 0, len(entry[1]), 0, len(entry[0])+1, 0, entry[0])
		pad(4)
		archive = append(archive, entry[1]...)
		pad(4)
	}
	pad(512)
	return archive
}

func TestInitrd(t *testing.T) {
	tooltest.Linux(t, "the script is for NixOS")
	tooltest.CheckScript(t, "initrd", initrdText("/initrd"))
	dir := storeDir(t)
	microcode := cpio("kernel/x86/microcode/a.bin", "TRAILER!!!")
	plain := cpio(
		"etc/crypttab", "/nix/store/a-initrd-crypttab", "nix/store/a-initrd-crypttab", "root /dev/sda2 - discard\n", "etc/fstab", "a /dev/shm\n",
		"nix/store/b-stage-1-init.sh", "echo\n  cryptsetup luksOpen UUID=1 old --key-file=-\n", "bin/sshd", "", "etc/10-wan.link", "",
		"nix/store/c/lib/modules/6.18/kernel/dm-crypt.ko.xz", "\x00\xff",
	)
	var zipped, zstandard bytes.Buffer
	encoder, err := zstd.NewWriter(&zstandard)
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range []io.WriteCloser{gzip.NewWriter(&zipped), encoder} {
		if _, err := w.Write(plain); errors.Join(err, w.Close()) != nil {
			t.Fatal("could not compress")
		}
	}
	whole := &danger.Initrd{
		Release: "6.18", Modules: []string{"dm_crypt"}, Crypttab: "root /dev/sda2 - discard\nold UUID=1\n", LinkFiles: []string{"10-wan.link"}, HasSSHD: true,
	}
	failed := &danger.Initrd{Failure: "any"}
	for _, tt := range []struct {
		name, program string
		data          []byte
		want          *danger.Initrd
	}{
		{"plain", "cat", slices.Concat(microcode, plain), whole},
		{"gzip", "gzip", zipped.Bytes(), whole},
		{"zstd", "zstd", slices.Concat(microcode, microcode, zstandard.Bytes()), whole},
		{"cut", "gzip", zipped.Bytes()[:100], failed},
		{"xz", "cat", []byte("\xfd7zXZ\x00"), failed},
		{"text", "cat", []byte("no archive"), nil},
	} {
		file := filepath.Join(dir, tt.name)
		if err := os.WriteFile(file, tt.data, 0o644); err != nil {
			t.Fatal(err)
		}
		check := func(got *danger.Initrd, err error) {
			t.Helper()
			if got != nil && got.Failure != "" {
				got.Failure = failed.Failure
			}
			if diff := cmp.Diff(tt.want, got); diff != "" || err != nil {
				t.Errorf("%s: %v; -want +got\n%s", tt.name, err, diff)
			}
		}
		check(Here{Dir: dir}.Initrd(t.Context(), file))
		if _, err := exec.LookPath(tt.program); err == nil {
			check(There{Host: localShell{}, Dir: dir}.Initrd(t.Context(), file))
		}
	}
}
