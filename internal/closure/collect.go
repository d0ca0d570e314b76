package closure

import (
	"bytes"
	"context"
	"fmt"
	"strings"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// collections bounds the runs of the garbage collector for one copy. One may free less than Nix reports, for example on a
// file system with compression.
const collections = 3

// storeLacks is how many bytes the host's store has too few for paths of this size; 0 if they fit, or if that is unknown.
func (p preflight) storeLacks(size int64) int64 {
	if p.storeFree < 0 {
		return 0
	}
	return max(0, size-p.storeFree)
}

// collect reports whether the host's Nix collects garbage by itself. If so, it frees the bytes that are lacking, and keeps
// the closures of the present paths. With no bytes lacking it changes nothing.
func collect(ctx context.Context, h Surveyor, lacking int64, present []string) (automatic bool, err error) {
	var answer bytes.Buffer
	script := remote.Script{Doing: "asking the host whether it collects garbage", Output: &answer}
	if lacking > 0 {
		script.Doing, script.Attended, script.Timeout = "collecting garbage on the host", true, -1 // the copy has a limit
	}
	script.Text = program("collect.sh", shell.Vars{"lacking": fmt.Sprint(lacking), "present": strings.Join(present, "\n")})
	err = h.Run(ctx, script)
	return strings.HasPrefix(answer.String(), "min-free "), err
}

// makeRoom collects garbage on a host that has min-free and too little room for the missing paths, and asks it again.
//
// We don't leave that to Nix, which looks at the free space only every five seconds and only after it has unpacked a path. A
// large path or a fast link fills the disk before that.
func (t *transfer) makeRoom(ctx context.Context) error {
	began := t.host.storeFree
	for range collections {
		missing, before := t.host.lacks(t.paths), t.host.storeFree
		lacking := t.host.storeLacks(narBytes(missing))
		// A copy that is refused anyway is no reason to delete anything.
		if lacking == 0 || t.NoCheck || t.host.readOnly != "" {
			break
		}
		t.job.Meter("the host's store needs " + bytesize.Text(lacking) + " more; collecting garbage if it has min-free set")
		automatic, err := collect(ctx, t.h, lacking, presentRoots(t.paths, missing))
		if err != nil || !automatic {
			return err
		}
		if err := t.ask(ctx); err != nil {
			return err
		}
		if t.host.storeFree <= before {
			break
		}
	}
	if freed := t.host.storeFree - began; freed > 0 {
		t.sent.Notes = append(t.sent.Notes, "collected "+bytesize.Text(freed)+" of garbage on the host, because its store was too full and its Nix has min-free set")
	}
	return nil
}

// presentRoots are the fewest paths that lead to all that the host has of a closure. Derivations are left out, because Nix
// would build them to make a root.
func presentRoots(paths, missing []narinfo.NarInfo) []string {
	leftOut := lists.Set(pathNames(missing))
	present := lists.Filter(paths, func(p narinfo.NarInfo) bool { return !leftOut[p.StorePath] && !isDerivation(p.StorePath) })
	for _, p := range present {
		for _, path := range references(p) {
			if path != p.StorePath {
				leftOut[path] = true
			}
		}
	}
	return lists.Filter(pathNames(present), func(path string) bool { return !leftOut[path] })
}
