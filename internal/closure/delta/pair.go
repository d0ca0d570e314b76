// Package delta makes patches that turn the archives of old store paths into those of new ones. It chooses the pairs,
// cuts them into parts of bounded size, and packs each part so that `zstd -d --patch-from` restores it. It knows no host.
package delta

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// Pair is a path that a host lacks, and the base that it has.
type Pair struct{ New, Old narinfo.NarInfo }

// kind is what the generations of a path have in common.
type kind struct{ name, output string }

func kindOf(p narinfo.NarInfo) kind {
	name, _ := packages.Split(p.StorePath)
	return kind{name, packages.Output(p.StorePath)}
}

// Pairs gives each new path the old one of the same name and output that is nearest in size. It keeps their order, and
// leaves out those without one. Derivations have none: they are small, and Nix builds one that it is asked for.
func Pairs(fresh, old []narinfo.NarInfo) []Pair {
	candidates := map[kind][]narinfo.NarInfo{}
	for _, p := range old {
		if path.Ext(p.StorePath) != ".drv" {
			candidates[kindOf(p)] = append(candidates[kindOf(p)], p)
		}
	}
	var pairs []Pair
	for _, p := range fresh {
		same := candidates[kindOf(p)]
		if len(same) == 0 || path.Ext(p.StorePath) == ".drv" {
			continue
		}
		distance := func(o narinfo.NarInfo) uint64 { return max(o.NarSize, p.NarSize) - min(o.NarSize, p.NarSize) }
		pairs = append(pairs, Pair{p, slices.MinFunc(same, func(a, b narinfo.NarInfo) int {
			return cmp.Or(cmp.Compare(distance(a), distance(b)), strings.Compare(a.StorePath, b.StorePath))
		})})
	}
	return pairs
}

// Compressed reports whether the name of the new path says that its content is compressed. A small change in the
// source changes all of such a file.
func (p Pair) Compressed() bool {
	k := kindOf(p.New)
	return k.name == "linux" && k.output != "dev" || k.name == "initrd" || strings.HasPrefix(k.name, "initrd-linux") ||
		strings.HasSuffix(k.name, "firmware") ||
		slices.Contains([]string{".gz", ".tgz", ".xz", ".zst", ".bz2", ".squashfs"}, path.Ext(p.New.StorePath))
}

// size is that of a path's archive.
func size(p narinfo.NarInfo) int64 {
	return int64(p.NarSize) // #nosec G115 -- whoever reads sizes limits them
}
