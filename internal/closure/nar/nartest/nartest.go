// Package nartest makes small stores for the tests of what sends store paths.
package nartest

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"os"
	"path/filepath"
	"testing"

	"github.com/nix-community/go-nix/pkg/narinfo"
	"github.com/nix-community/go-nix/pkg/nixhash"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar"
)

const (
	Small = "/nix/store/11111111111111111111111111111111-small"
	Large = "/nix/store/22222222222222222222222222222222-large"
	Other = "/nix/store/33333333333333333333333333333333-other"
)

// New makes a store of three paths under a directory and returns what Nix would say of the
// first two. The large path refers to the small one.
func New(t *testing.T) (root string, paths []narinfo.NarInfo) {
	t.Helper()
	root = t.TempDir()
	for name, content := range map[string][]byte{
		Small + "/bin/tool":   []byte("#!/bin/sh\n"),
		Large + "/a/noise":    noise(512 << 10),
		Large + "/a.b":        nil,
		Large + "/..c":        []byte("1234567"),
		Large + "/references": []byte(Small + "\n"),
		Other + "/secret":     []byte("not of this closure\n"),
	} {
		file := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chmod(filepath.Join(root, Small, "bin/tool"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink("bin/tool", filepath.Join(root, Small, "link")); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{Small, Large} {
		var packed bytes.Buffer
		if err := nar.Write(&packed, root+path, 0); err != nil {
			t.Fatal(err)
		}
		sum := sha256.Sum256(packed.Bytes())
		info := narinfo.NarInfo{StorePath: path, NarSize: uint64(packed.Len()),
			NarHash: nixhash.MustNewHashWithEncoding(nixhash.SHA256, sum[:], nixhash.NixBase32, true)}
		if path == Large {
			info.References = []string{filepath.Base(Small)}
		}
		paths = append(paths, info)
	}
	return root, paths
}

func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b)
	return b
}
