package closure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/delta"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar/nartest"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestAFailedStream(t *testing.T) {
	root, paths := nartest.New(t)
	for _, tt := range []struct {
		name, says, want string
		host             preflight
		streams          int
		fallsBack        bool
	}{
		{name: "Nix's error", says: "error: out of luck", want: "error: out of luck", streams: attempts, fallsBack: true},
		{name: "no word", want: "gives no reason", streams: attempts, fallsBack: true},
		{name: "a signature", says: "error: cannot add path because it lacks a signature", want: "trusted-users", streams: 1},
		{name: "too long for a Mac", host: preflight{notLinux: true}, want: "only a Linux host", fallsBack: true},
	} {
		streams := 0
		c := &transfer{host: tt.host, paths: paths, lacked: paths, sentBy: map[string]string{}, job: Job{Progress: func(string) {}, Meter: func(string) {}}}
		c.root = root
		c.h = scriptedHost{run: func(_ context.Context, s remote.Script) error {
			if s.Input == nil {
				_, err := io.WriteString(s.Output, pathLines(paths))
				return err
			}
			streams++
			return &remote.ExitError{Status: 1, Words: tt.says}
		}}
		err := c.stream(t.Context())
		if fallsBack := errors.As(err, new(whyNot)); fallsBack != tt.fallsBack || streams != tt.streams {
			t.Errorf("%s: falls back: %t, after %d streams", tt.name, fallsBack, streams)
		}
		if kept := errors.Join(err, c.streamError); kept == nil || !strings.Contains(kept.Error(), tt.want) || c.sent.FromHere != 0 {
			t.Errorf("%s: expected %q, got %v and %+v", tt.name, tt.want, kept, c.sent)
		}
	}
}

func TestASmallUnsignedPathGoesAhead(t *testing.T) {
	paths := slices.Concat(pathsOf(9000, "large"), pathsOf(1, "signed"), pathsOf(20, "small"), pathsOf(10, "top"))
	paths[1].CA = "text:sha256:x"
	paths[2].References = []string{"small", "present"}
	paths[3].References = []string{"large"}
	for name, tt := range map[string]struct {
		host preflight
		want []narinfo.NarInfo
	}{
		"an untrusted user":    {preflight{untrusted: "ann"}, paths[2:3]},
		"without require-sigs": {preflight{untrusted: "ann", takesUnsigned: true}, paths},
		"a trusted user":       {preflight{}, paths},
	} {
		x := &exchange{transfer: &transfer{host: tt.host}}
		if first, second := x.nextStream(paths), x.nextStream(paths); pathLines(first) != pathLines(tt.want) || len(second) != len(paths) {
			t.Errorf("%s: first %q, and then %q", name, pathNames(first), pathNames(second))
		}
	}
}

// randomExchange has paths of which some are in the host's caches, and some go as patches.
func randomExchange(random *rand.Rand) *exchange {
	x := &exchange{transfer: &transfer{host: preflight{caches: []string{"https://own"}}}, fetches: map[string]bool{}, patches: (&transfer{}).newPatcher()}
	var pairs []delta.Pair
	for i := range 1 + random.IntN(30) {
		p := narinfo.NarInfo{StorePath: fmt.Sprintf("/nix/store/%d-%d", random.IntN(100), i), NarSize: 1 << random.IntN(23)}
		for range min(i, random.IntN(4)) {
			p.References = append(p.References, path.Base(x.paths[random.IntN(i)].StorePath))
		}
		x.paths = append(x.paths, p)
		x.fetches[p.StorePath] = random.IntN(2) == 0
		if random.IntN(2) == 0 {
			pairs = append(pairs, delta.Pair{New: p})
		}
	}
	x.paths = sendingOrder(x.paths)
	x.lacked = x.paths
	for _, bundle := range x.bundles(pairs) {
		b := &packing{Bundle: bundle, done: make(chan struct{})}
		if close(b.done); random.IntN(5) > 0 {
			b.patch.Frames = []delta.Frame{{}}
		}
		for _, pair := range bundle {
			x.patches.of[pair.New.StorePath] = b
		}
	}
	x.patches.Whole = map[string]int{}
	return x
}

// Whatever the caches have, every path arrives after its references, and no patch travels twice.
func TestEveryPathGetsItsTurn(t *testing.T) {
	for seed := range uint64(500) {
		random := rand.New(rand.NewPCG(seed, uint64(tooltest.Seed(t))))
		x := randomExchange(random)
		x.patches.dropFailed()
		sent := map[*packing]bool{}
		for len(x.lacked) > 0 {
			fetched := unblocked(x.lacked, func(path string) bool { return !x.isFetched(path) })
			paths, _ := x.sendable()
			if len(paths) == 0 || len(fetched) > 0 && random.IntN(2) == 0 {
				paths = fetched
			}
			if len(paths) == 0 {
				t.Fatalf("seed %d: nothing moves while %d paths are missing", seed, len(x.lacked))
			}
			var last *packing
			for _, p := range paths {
				x.lacked = slices.DeleteFunc(slices.Clone(x.lacked), func(q narinfo.NarInfo) bool { return q.StorePath == p.StorePath })
				if slices.ContainsFunc(x.lacked, func(q narinfo.NarInfo) bool { return slices.Contains(p.References, path.Base(q.StorePath)) }) {
					t.Fatalf("seed %d: %s comes before one of its references", seed, p.StorePath)
				}
				if b := x.patches.of[p.StorePath]; b != nil && b != last {
					if sent[b] {
						t.Fatalf("seed %d: the patch of %s travels twice", seed, p.StorePath)
					}
					sent[b] = true
					last = b
				}
			}
		}
	}
}

func TestWhatTheCachesMayHave(t *testing.T) {
	missing, caches := []string{"/a", "/b", "/c.drv"}, []string{"https://own"}
	for name, tt := range map[string]struct {
		host preflight
		want int
	}{
		"no cache":           {preflight{missing: missing}, 0},
		"they have answered": {preflight{missing: missing, caches: caches, cachesAsked: true, inCaches: missing[:1]}, 1},
		"they are slow":      {preflight{missing: missing, caches: caches, cachesSlow: true}, 2},
	} {
		if got := tt.host.mayFetch(); len(got) != tt.want || got["/c.drv"] {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

// Another deploy may bring a path while we make its patch.
func TestAFailedPatchOfAPathThatIsThereHoldsNothingUp(t *testing.T) {
	x := &exchange{transfer: &transfer{lacked: pathsOf(1, "a")}, patches: (&transfer{}).newPatcher()}
	x.patches.Whole = map[string]int{}
	x.patches.of["/nix/store/b"] = &packing{done: make(chan struct{})}
	close(x.patches.of["/nix/store/b"].done)
	x.patches.dropFailed()
	if paths, packing := x.sendable(); len(paths) != 1 || packing {
		t.Errorf("%d paths can go, and a patch is awaited: %t", len(paths), packing)
	}
}
