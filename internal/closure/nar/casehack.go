package nar

import (
	"bufio"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
)

// caseHack and a number end the name of a file that differs from another one only in case, in a store with use-case-hack.
// That is the default on macOS. The archive has the names without it, in their order; see Nix's libutil/archive.cc.
//
// In any other store such a name is an ordinary one. The recorded size tells the two apart, and not Nix's setting, because
// that of a daemon is not ours to read.
const caseHack = "~nix~case~hack~"

// hasCaseHack reports whether the tree's archive would miss its recorded size with the names as they are on the disk.
func hasCaseHack(path string, size uint64) bool {
	var literal bytesize.Counter
	a := &archiver{w: bufio.NewWriterSize(&literal, copyBuffer), hacked: func() bool { return false }}
	return a.archive(path) == nil && uint64(literal.Load()) != size // #nosec G115 -- a count
}

// entry is a name in a folder of the archive, and the one that its file has.
type entry struct{ name, onDisk string }

// entries lists a folder, sorted as a NAR wants it.
func (a *archiver) entries(dir string) ([]entry, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	all := make([]entry, len(files))
	for i, file := range files {
		all[i] = entry{file.Name(), file.Name()}
		if name, _, found := strings.Cut(file.Name(), caseHack); found && a.hacked() {
			all[i].name = name
		}
	}
	slices.SortStableFunc(all, func(x, y entry) int { return strings.Compare(x.name, y.name) })
	for i := 1; i < len(all); i++ {
		if all[i-1].name == all[i].name {
			return nil, fmt.Errorf("%q and %q in %s have one name without Nix's case hack", all[i-1].onDisk, all[i].onDisk, dir)
		}
	}
	return all, nil
}
