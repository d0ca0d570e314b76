package delta

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/nix-community/go-nix/pkg/narinfo"
)

// info is a path whose hash repeats a letter.
func info(hash, name string, size uint64) narinfo.NarInfo {
	return narinfo.NarInfo{StorePath: "/nix/store/" + strings.Repeat(hash, 32) + "-" + name, NarSize: size}
}

func TestPairs(t *testing.T) {
	type paths = []narinfo.NarInfo
	for _, tt := range []struct {
		name string
		old  paths
		new  string
		want int // the place among the old ones; -1 for none
	}{
		{"another version", paths{info("a", "curl-8.1", 100), info("a", "git-2.1", 100)}, "git-2.2", 1},
		{"another hash", paths{info("a", "git-2.2", 5)}, "git-2.2", 0},
		{"no version", paths{info("a", "etc", 100)}, "etc", 0},
		{"another name", paths{info("a", "git-lfs-2.1", 100)}, "git-2.2", -1},
		{"the same output", paths{info("a", "git-2.1", 100), info("a", "git-2.1-doc", 900)}, "git-2.2-doc", 1},
		{"another output", paths{info("a", "git-2.1-doc", 100)}, "git-2.2", -1},
		{"the nearest size", paths{info("a", "git-1", 10), info("b", "git-2", 120), info("c", "git-3", 70)}, "git-4", 1},
		{"a tie", paths{info("b", "git-1", 90), info("a", "git-2", 110)}, "git-3", 1},
		{"a size without end", paths{info("a", "git-1", 1<<64-1), info("b", "git-2", 900)}, "git-3", 1},
		{"a new derivation", paths{info("a", "git-2.1", 100)}, "git-2.2.drv", -1},
		{"an old derivation", paths{info("a", "git-2.1.drv", 100)}, "git-2.2", -1},
	} {
		got := -1
		if pairs := Pairs(paths{info("n", tt.new, 100)}, tt.old); len(pairs) > 0 {
			got = slices.IndexFunc(tt.old, func(p narinfo.NarInfo) bool { return p.StorePath == pairs[0].Old.StorePath })
		}
		if got != tt.want {
			t.Errorf("%s: the base is number %d, want %d", tt.name, got, tt.want)
		}
	}
}

func TestCompressed(t *testing.T) {
	for name, want := range map[string]bool{
		"linux-6.6.1": true, "linux-6.6.1-modules": true, "initrd-linux-6.6.1": true, "initrd": true, "firmware": true,
		"linux-firmware-20260101-zstd": true, "source.tar.gz": true, "image-1.0.squashfs": true,
		"linux-6.6.1-dev": false, "linux-pam-1.6": false, "util-linux-2.40": false, "xz-5.6": false, "initrd-units": false,
	} {
		if got := (Pair{New: info("a", name, 1)}).Compressed(); got != want {
			t.Errorf("%s: compressed is %t", name, got)
		}
	}
}

func sized(fresh, old uint64) Pair { return Pair{info("n", "p", fresh), info("a", "p", old)} }

func TestBundles(t *testing.T) {
	tiny, mega := sized(100, 100), sized(1<<20, 1<<20)
	for _, tt := range []struct {
		name  string
		pairs []Pair
		want  []int
	}{
		{"none", nil, nil},
		{"small ones", []Pair{tiny, tiny, mega}, []int{3}},
		{"a large one between", []Pair{tiny, tiny, sized(small, 1), tiny}, []int{2, 1, 1}},
		{"a large base", []Pair{sized(1, small), tiny}, []int{1, 1}},
		{"more than fit", slices.Repeat([]Pair{mega}, 20), []int{15, 5}},
	} {
		var got []int
		for _, b := range Bundles(tt.pairs) {
			got = append(got, len(b))
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: bundles of %v, want %v", tt.name, got, tt.want)
		}
	}
}

func TestParts(t *testing.T) {
	for _, tt := range []struct {
		fresh, old uint64
		want       string
	}{
		{1, 1, "[{{0 1} {0 1}}]"},
		{10, 15, "[{{0 10} {0 15}}]"},
		{21, 5, "[{{0 10} {0 5}} {{10 10} {0 5}} {{20 1} {0 5}}]"},
		{40, 40, "[{{0 10} {0 20}} {{10 10} {5 20}} {{20 10} {15 20}} {{30 10} {20 20}}]"},
		{20, 200, "[{{0 10} {40 20}} {{10 10} {140 20}}]"},
	} {
		if got := fmt.Sprint(Bundle{sized(tt.fresh, tt.old)}.parts(10, 20)); got != tt.want {
			t.Errorf("%d bytes against %d: %s, want %s", tt.fresh, tt.old, got, tt.want)
		}
	}
	if partSize+windowSize > 1<<WindowLog {
		t.Error("a match can't reach back over a part and its window")
	}
}

func TestChooseSamples(t *testing.T) {
	for _, tt := range []struct {
		name        string
		bundles     int
		each        uint64
		least, most int
	}{
		{"none", 0, 0, 0, 0},
		{"all of little", 3, 1 << 20, 3, 3},
		{"just too much", 1, partSize + 1, samples / 2, samples},
		{"a huge one", 1, 10 << 30, samples / 2, samples},
		{"many small ones", 1000, 100_000, samples / 4, 2 * samples},
	} {
		var bundles []Bundle
		for i := range tt.bundles {
			bundles = append(bundles, Bundle{{info("n", fmt.Sprint("p-", i), tt.each), info("a", "p", tt.each/2)}})
		}
		chosen, each := chooseSamples(bundles), int64(tt.each)
		unweighed := int64(tt.bundles) * each
		for _, s := range chosen {
			unweighed -= s.weight
			if p := s.parts[0]; len(s.parts) != 1 || min(p.New.At, p.Old.At, p.New.Size-1) < 0 || p.New.At+p.New.Size > each || p.Old.At+p.Old.Size > each/2 {
				t.Errorf("%s: the sample %v lies outside of its bundle", tt.name, s.parts)
			}
		}
		if n := len(chosen); n < tt.least || n > tt.most || unweighed < 0 || unweighed > int64(n) {
			t.Errorf("%s: %d samples, which don't stand for %d bytes", tt.name, n, unweighed)
		}
	}
}
