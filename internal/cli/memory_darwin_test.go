package cli

import (
	"bytes"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestTextIsOnARAMDisk(t *testing.T) {
	var said bytes.Buffer
	dir, remove, err := memoryDir(t.Context(), Process{Env: os.Environ(), Stderr: &said})
	if err != nil {
		t.Fatal(err)
	}
	var fs unix.Statfs_t
	if err := unix.Statfs(dir, &fs); err != nil || unix.ByteSliceToString(fs.Fstypename[:]) != "hfs" {
		t.Errorf("the folder is on %s: %v", fs.Fstypename, err)
	}
	remove()
	if _, err := os.Stat(dir); err == nil || said.Len() > 0 {
		t.Errorf("afterwards: %v, and it said %q", err, &said)
	}
}
