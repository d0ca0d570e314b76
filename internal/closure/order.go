package closure

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// sendingOrder puts each path after those that it refers to, because a store accepts no other order. Signed paths come
// first, so that hosts with the same packages get the same bundles of patches.
func sendingOrder(paths []narinfo.NarInfo) (ordered []narinfo.NarInfo) {
	paths = slices.SortedFunc(slices.Values(paths), func(a, b narinfo.NarInfo) int {
		return cmp.Or(min(len(b.Signatures), 1)-min(len(a.Signatures), 1), strings.Compare(a.StorePath, b.StorePath))
	})
	unvisited := map[string]narinfo.NarInfo{}
	for _, p := range paths {
		unvisited[path.Base(p.StorePath)] = p
	}
	var visit func(name string)
	visit = func(name string) {
		p, ok := unvisited[name]
		if !ok {
			return
		}
		delete(unvisited, name)
		for _, reference := range p.References {
			visit(reference)
		}
		ordered = append(ordered, p)
	}
	for _, p := range paths {
		visit(path.Base(p.StorePath))
	}
	return ordered
}

// unblocked returns the paths that are not held up, and lead to none that is. The paths must be in sending order.
func unblocked(paths []narinfo.NarInfo, isHeld func(storePath string) bool) (free []narinfo.NarInfo) {
	blocked := map[string]bool{}
	for _, p := range paths {
		if isHeld(p.StorePath) || slices.ContainsFunc(p.References, func(name string) bool { return blocked[name] }) {
			blocked[path.Base(p.StorePath)] = true
		} else {
			free = append(free, p)
		}
	}
	return free
}

// leaves returns the paths that refer to none of the others.
func leaves(paths []narinfo.NarInfo) []narinfo.NarInfo {
	among := lists.Set(pathNames(paths))
	return lists.Filter(paths, func(p narinfo.NarInfo) bool {
		return !slices.ContainsFunc(references(p), func(other string) bool { return other != p.StorePath && among[other] })
	})
}

// rounds returns for each path how often the stream has to wait for the host's caches before that path can arrive. The
// paths must be in sending order, and the keys are their names in the store.
func rounds(paths []narinfo.NarInfo, fetched map[string]bool) map[string]int {
	round := map[string]int{}
	for _, p := range paths {
		own := 0
		for _, name := range p.References {
			waits := fetched[path.Dir(p.StorePath)+"/"+name] && !fetched[p.StorePath]
			if waits {
				own = max(own, round[name]+1)
			}
			own = max(own, round[name])
		}
		round[path.Base(p.StorePath)] = own
	}
	return round
}
