package closure

import (
	"context"
	"errors"
	"os"
	"slices"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// A copy with at most so many paths, of so many bytes unpacked, is small. One of tinyBytes is so small that neither a patch
// nor a login to a build host pays, however badly it compresses.
const smallPaths, smallBytes, tinyBytes = 64, 16 << 20, 2 << 20

func small(paths []narinfo.NarInfo) bool {
	return len(paths) <= smallPaths && narBytes(paths) <= smallBytes
}

func tiny(paths []narinfo.NarInfo) bool { return small(paths) && narBytes(paths) <= tinyBytes }

// unasked sends a short stream before the host was asked what it lacks. If that fails, the next ways find out why.
func (t *transfer) unasked(ctx context.Context) error {
	if !t.goesUnasked(t.job, t.others) {
		return whyNot{}
	}
	s := stream{paths: sendingOrder(t.others), onlyShort: true, inputs: shell.Vars{"unasked": true}}
	size := narBytes(s.paths)
	// A tiny copy is tried anyway: it may fit into what the disk reserves for root, and bring the fix for a full disk.
	if !tiny(s.paths) {
		s.inputs["room"] = size >> 10
	}
	err := t.retry(ctx, func() error { return t.upload(ctx, s, nil) }, nil)
	if err == nil {
		t.sent = Sent{By: byDirect, Paths: t.sent.Paths, Missing: len(s.paths), FromHere: len(s.paths), MissingBytes: size, NarBytes: size, Tries: t.sent.Tries}
	} else if ctx.Err() == nil && !errors.As(err, new(*remote.Error)) {
		return whyNot{}
	}
	return err
}

// closures returns the closure of a job, and those of its paths that don't belong to the system which the
// host runs; none of these if the deployer doesn't have that system.
func (e Engine) closures(ctx context.Context, job Job) (paths, others []narinfo.NarInfo, err error) {
	all, known := e.withRunning(ctx, job)
	if !known {
		paths, err = e.query(ctx, job.roots()...)
		return paths, nil, err
	}
	wanted, there := leadTo(all, job.roots()), leadTo(all, []string{job.Runs})
	paths = lists.Filter(all, func(p narinfo.NarInfo) bool { return wanted[p.StorePath] })
	others = lists.Filter(paths, func(p narinfo.NarInfo) bool { return !there[p.StorePath] })
	return paths, others, nil
}

// withRunning returns the closure of a job together with that of the system which the host runs, if the
// deployer has both.
func (e Engine) withRunning(ctx context.Context, job Job) (all []narinfo.NarInfo, known bool) {
	if validPath(job.Runs) != nil {
		return nil, false
	}
	if _, err := os.Stat(e.root + job.Runs); err != nil {
		return nil, false
	}
	all, err := e.query(ctx, append(job.roots(), job.Runs)...)
	return all, err == nil // an interrupted copy leaves files that the store doesn't know
}

// leadTo returns which paths the roots lead to, with the roots.
func leadTo(all []narinfo.NarInfo, roots []string) map[string]bool {
	references := map[string][]string{}
	for _, p := range all {
		references[p.StorePath] = p.References
	}
	reached := map[string]bool{}
	for next := slices.Clone(roots); len(next) > 0; {
		path := next[len(next)-1]
		next = next[:len(next)-1]
		if reached[path] {
			continue
		}
		reached[path] = true
		for _, reference := range references[path] {
			next = append(next, storepath.Dir+"/"+reference)
		}
	}
	return reached
}

// goesUnasked reports whether we send what closures has found without asking the host first what
// it lacks: it is little, and was built here. What has a signature may be in the host's caches.
func (e Engine) goesUnasked(job Job, others []narinfo.NarInfo) bool {
	if len(others) == 0 || len(job.Needs) > 0 || e.Via != nil || !small(others) || slices.ContainsFunc(job.roots(), isDerivation) {
		return false
	}
	return !slices.ContainsFunc(others, func(p narinfo.NarInfo) bool { return len(p.Signatures) > 0 })
}
