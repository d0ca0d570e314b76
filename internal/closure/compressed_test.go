package closure

import (
	"context"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

func TestCompressingStore(t *testing.T) {
	const size, free = 4 << 20, 1 << 20
	pathWith := func(content []byte) narinfo.NarInfo {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "file"), content, 0o600); err != nil {
			t.Fatal(err)
		}
		return narinfo.NarInfo{StorePath: dir, NarSize: size}
	}
	noise := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise) // it never fails
	zeros, elsewhere := pathWith(make([]byte, size)), narinfo.NarInfo{StorePath: "/nowhere", NarSize: size}
	for name, tt := range map[string]struct {
		path             narinfo.NarInfo
		compresses, fits bool
	}{
		"zeros":                     {zeros, true, true},
		"zeros without compression": {zeros, false, false},
		"noise":                     {pathWith(noise), true, false},
		"on a build host":           {elsewhere, true, true},
	} {
		host := preflight{storeFree: free, compresses: tt.compresses, missing: []string{tt.path.StorePath}}
		if err := host.refuses([]narinfo.NarInfo{tt.path}, true); (err == nil) != tt.fits {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

// collectingHost has min-free set, and a compressing store that lacks [somePath] and has no room for it.
type collectingHost struct{}

func (collectingHost) Run(_ context.Context, s remote.Script) error {
	answer := "store-free 1\nstore-compresses yes\nmissing " + somePath + "\npreflight complete\nsurveyed yes\n"
	if strings.Contains(s.Doing, "garbage") {
		answer = "min-free 100\n"
	}
	_, err := io.WriteString(s.Output, answer)
	return err
}

func TestSurveyLeavesRoomToTheGarbageCollector(t *testing.T) {
	s, err := Engine{}.survey(t.Context(), collectingHost{}, []narinfo.NarInfo{{StorePath: somePath, NarSize: 1 << 20}})
	if err != nil || s.Collects == "" || s.Refusal != nil {
		t.Errorf("expected only a note about the collection, got %q, the refusal %v and the error %v", s.Collects, s.Refusal, err)
	}
}
