package closure

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/nix-community/go-nix/pkg/narinfo"
)

func narSize(p narinfo.NarInfo) int64 {
	return int64(p.NarSize) // #nosec G115 -- parsePathInfo limits the sum
}

func narBytes(paths []narinfo.NarInfo) (size int64) {
	for _, p := range paths {
		size += narSize(p)
	}
	return size
}

// only returns those of the paths that are named.
func only(paths []narinfo.NarInfo, names []string) []narinfo.NarInfo {
	named := lists.Set(names)
	return slices.DeleteFunc(slices.Clone(paths), func(p narinfo.NarInfo) bool { return !named[p.StorePath] })
}

func pathNames(paths []narinfo.NarInfo) []string {
	return lists.Map(paths, func(p narinfo.NarInfo) string { return p.StorePath })
}

// references are the whole paths that p refers to.
func references(p narinfo.NarInfo) []string {
	return lists.Map(p.References, func(name string) string { return storepath.Dir + "/" + name })
}

// pathLines lists paths for a script, one a line.
func pathLines(paths []narinfo.NarInfo) string { return strings.Join(pathNames(paths), "\n") }
