package delta

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// junk is bytes that don't compress.
func junk(seed byte, size int) []byte {
	b := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

// store is a packer with paths of its own.
type store struct {
	*Packer
	archives map[string][]byte
}

func newStore(t *testing.T) store {
	s := store{NewPacker(t.TempDir(), t.TempDir()), map[string][]byte{}}
	if err := os.MkdirAll(s.root+"/nix/store", 0o755); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Hold())
	return s
}

func (s store) pair(t *testing.T, fresh, old []byte) Pair {
	t.Helper()
	add := func(content []byte) narinfo.NarInfo {
		p := info("a", fmt.Sprint("p-", len(s.archives)), 0)
		var archive bytes.Buffer
		if err := errors.Join(os.WriteFile(s.root+p.StorePath, content, 0o644), nar.Write(&archive, s.root+p.StorePath, 0)); err != nil {
			t.Fatal(err)
		}
		s.archives[p.StorePath], p.NarSize = archive.Bytes(), uint64(archive.Len())
		return p
	}
	return Pair{add(fresh), add(old)}
}

// decoders restore a frame. The real zstd is called as on a host.
var decoders = map[string]func(t *testing.T, frame io.Reader, window []byte) ([]byte, error){
	"klauspost": func(_ *testing.T, frame io.Reader, window []byte) ([]byte, error) {
		r, err := zstd.NewReader(frame, zstd.WithDecoderDictRaw(0, window), zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(1<<WindowLog))
		if err != nil {
			return nil, err
		}
		defer r.Close()
		return io.ReadAll(r)
	},
	"zstd": func(t *testing.T, frame io.Reader, window []byte) ([]byte, error) {
		if _, err := exec.LookPath("zstd"); err != nil {
			t.Skip(err)
		}
		file := filepath.Join(t.TempDir(), "window")
		if err := os.WriteFile(file, window, 0o644); err != nil {
			return nil, err
		}
		cmd := exec.CommandContext(t.Context(), "zstd", "-dcq", fmt.Sprint("--long=", WindowLog), "--patch-from="+file)
		cmd.Stdin, cmd.Stderr = frame, t.Output()
		return cmd.Output()
	},
}

// One worker packs all cases, so each shows that nothing of the last one stays in it.
func TestRoundTrip(t *testing.T) {
	const part, window = 200_000, 400_000
	s, base := newStore(t), junk(1, 700_000)
	for _, tt := range []struct {
		name   string
		bundle Bundle
		frames int
		most   int64
	}{
		{"windows that slide", Bundle{s.pair(t, slices.Concat(base[:300_000], junk(2, 1000), base[300_000:]), base)}, 4, 3000},
		{"a smaller base", Bundle{s.pair(t, slices.Concat(base[:250_000], base[:250_000]), base[:250_000])}, 3, 2000},
		{"a larger base", Bundle{s.pair(t, base[300_000:400_000], base)}, 1, 1000},
		{"windows with a gap", Bundle{s.pair(t, base[:390_000], slices.Concat(junk(3, 400_000), base[:200_000], junk(4, 800_000), base[200_000:390_000], junk(5, 400_000)))}, 2, 2000},
		{"tiny archives", Bundle{s.pair(t, nil, nil), s.pair(t, base[:300], base[:301]), s.pair(t, []byte("a"), []byte("b"))}, 1, 200},
		{"a later part that saves nothing", Bundle{s.pair(t, slices.Concat(base[:200_000], junk(6, 50_000)), base[:250_000])}, 2, 52_000},
	} {
		t.Run(tt.name, func(t *testing.T) {
			patch, err := s.patch(t.Context(), tt.bundle, tt.bundle.parts(part, window))
			if err != nil || len(patch.Frames) != tt.frames || patch.Size > tt.most {
				t.Fatalf("%d frames of %d bytes, %v; want %d of up to %d", len(patch.Frames), patch.Size, err, tt.frames, tt.most)
			}
			var fresh, old []byte
			for _, p := range tt.bundle {
				fresh, old = append(fresh, s.archives[p.New.StorePath]...), append(old, s.archives[p.Old.StorePath]...)
			}
			for name, decode := range decoders {
				t.Run(name, func(t *testing.T) {
					var got []byte
					for _, f := range patch.Frames {
						restored, err := decode(t, f.Open(), old[f.Old.At:][:f.Old.Size])
						if err != nil {
							t.Fatal(err)
						}
						got = append(got, restored...)
					}
					if !bytes.Equal(got, fresh) {
						t.Errorf("restored %d bytes that are not the %d new ones", len(got), len(fresh))
					}
				})
			}
		})
	}
	if left, _ := os.ReadDir(s.dir); len(left) > 0 {
		t.Errorf("the spool has a name: %v", left)
	}
}

func TestSavesTooLittle(t *testing.T) {
	s, base := newStore(t), junk(1, 100_000)
	for shared, frames := range map[int]int{20_000: 0, 30_000: 1} {
		patch, err := s.Patch(t.Context(), Bundle{s.pair(t, slices.Concat(base[:shared], junk(2, len(base)-shared)), base)})
		if err != nil || len(patch.Frames) != frames {
			t.Errorf("with %d shared bytes: %+v, %v; want %d frames", shared, patch, err, frames)
		}
	}
}

func TestPays(t *testing.T) {
	for _, tt := range []struct {
		size       int64
		more, want bool
	}{{50, true, true}, {51, true, false}, {75, false, true}, {76, false, false}} {
		if got := pays(Patch{Size: tt.size, Whole: 100}, tt.more); got != tt.want {
			t.Errorf("%d%% of the whole, with more to pack %t: pays is %t", tt.size, tt.more, got)
		}
	}
}

func TestMadeOnce(t *testing.T) {
	s := newStore(t)
	b := Bundle{s.pair(t, junk(1, 10_001), junk(1, 10_000))}
	var callers sync.WaitGroup
	for range 2 {
		callers.Go(func() {
			if patch, err := s.Patch(t.Context(), b); err != nil || len(patch.Frames) != 1 || patch.Frames[0].packed.At != 0 {
				t.Errorf("%+v, %v; want the first frame of the spool", patch, err)
			}
		})
	}
	callers.Wait()
}

// A failure is not remembered, and gives its worker back.
func TestFailures(t *testing.T) {
	s := newStore(t)
	b := Bundle{s.pair(t, junk(1, 300_001), junk(1, 300_000))}
	ctx, cancel := context.WithCancel(t.Context())
	_, err := (&encoder{}).patch(ctx, s.root, b, b.parts(1000, 2000), func(Part, []byte) (Frame, error) { cancel(); return Frame{}, nil })
	if !errors.Is(err, context.Canceled) {
		t.Errorf("cancelled after the first part: %v", err)
	}
	for range mostWorkers + 1 {
		if _, err := s.Patch(ctx, b); !errors.Is(err, context.Canceled) {
			t.Errorf("cancelled before: %v", err)
		}
	}
	if patch, err := s.Patch(t.Context(), b); err != nil || len(patch.Frames) != 1 {
		t.Errorf("after that: %+v, %v", patch, err)
	}
	short, gone := s.pair(t, nil, nil), s.pair(t, nil, nil)
	short.New.NarSize++
	gone.Old.StorePath += "-gone"
	for want, p := range map[string]Pair{"shorter": short, "no such file": gone} {
		if _, err := s.Patch(t.Context(), Bundle{p}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func TestEstimate(t *testing.T) {
	tooltest.Slow(t)
	s, base := newStore(t), junk(1, 100_000)
	bundles := []Bundle{{s.pair(t, slices.Concat(base[:90_000], junk(2, 10_000)), base)}, {s.pair(t, junk(3, 50_000), base)}}
	check := func(wantPatches, wantWhole int64) {
		t.Helper()
		patches, whole, err := s.Estimate(t.Context(), bundles)
		if near := func(a, b int64) bool { return max(a, b) < min(a, b)*11/10 }; err != nil || !near(patches, wantPatches) || !near(whole, wantWhole) {
			t.Errorf("estimated %d and %d bytes, %v; want about %d and %d", patches, whole, err, wantPatches, wantWhole)
		}
	}
	check(60_000, 150_000)
	// These are too large to pack them all.
	bundles = nil
	for range 400 {
		bundles = append(bundles, Bundle{s.pair(t, slices.Concat(base[:90_000], junk(2, 10_000)), base)})
	}
	check(400*10_000, 400*100_000)
}
