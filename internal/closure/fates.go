package closure

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
)

// notTaken is why a path went whole although the host has rebuilt it, as when its hash is wrong.
const notTaken = "the host's Nix rejected the rebuilt path"

// fates reads from the output of patch.sh what becomes of each path. The script's success says too little, because Nix
// turns to the next cache when it refuses an archive.
type fates struct {
	batch []*packing
	// of outlasts a lost connection: the next command says nothing about a path that is already there.
	of map[string]*fate
}

type fate struct {
	// whole is why the path does not come from its patch; empty if it does.
	whole string
	// arrived says that the host has the path although the command has failed.
	arrived bool
}

// expect prepares for the output about these bundles.
func (f *fates) expect(batch []*packing) {
	if f.batch = batch; f.of == nil {
		f.of = map[string]*fate{}
	}
	for _, b := range batch {
		for _, p := range b.Bundle {
			f.of[p.New.StorePath] = cmp.Or(f.of[p.New.StorePath], &fate{})
		}
	}
}

var unpatched = regexp.MustCompile(`^unpatched (\d+) ?(.{0,400})`)

// read takes a line, and reports whether it is the script's own. It keeps nothing about paths that it doesn't expect.
func (f *fates) read(line string) (own bool) {
	if m := unpatched.FindStringSubmatch(line); m != nil {
		if n, err := strconv.Atoi(m[1]); err == nil && n < len(f.batch) {
			why := "the host could not apply a patch: " + cmp.Or(m[2], "it gives no reason")
			for _, p := range f.batch[n].Bundle {
				f.of[p.New.StorePath].whole = why
			}
		}
		return true
	}
	if path, ok := strings.CutPrefix(line, "arrived "); ok && f.of[path] != nil {
		f.of[path].arrived = true
		return true
	}
	if m := copying.FindStringSubmatch(line); m != nil && f.of[m[1]] != nil {
		if path := f.of[m[1]]; strings.HasPrefix(m[2], patchCache) {
			path.whole = ""
		} else {
			path.whole = cmp.Or(path.whole, notTaken)
		}
	}
	return false
}
