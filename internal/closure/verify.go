package closure

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Verify checks those paths of a job that the host got before its last boot and hasn't used, and repairs the damaged ones.
// Nix registers a path without syncing its files, so a power cut can leave a valid path with empty files.
//
// [Engine.Copy] does this itself. Verify is for a closure that needed no copy, or that the host has built.
func (e Engine) Verify(ctx context.Context, h Host, job Job) (notes []string, err error) {
	ctx, cancel := e.withTimeout(ctx)
	defer cancel()
	t := &transfer{Engine: e, h: h, job: job}
	err = t.verify(ctx)
	return t.sent.Notes, err
}

// verifies reports whether a copy looks for damaged paths. What a machine only builds from is never in use, so every deploy
// would read all of it again.
func (j Job) verifies() bool { return !j.Derivations && len(j.inputs) == 0 }

func (t *transfer) verify(ctx context.Context) error {
	damaged, err := t.findDamaged(ctx)
	if err != nil || len(damaged) == 0 {
		return err
	}
	found := describePaths(damaged)
	t.job.Progress("repairing damaged files in the host's store: " + found)
	var failures error
	for _, repair := range []func(context.Context, []string) error{t.sendAgain, t.repairOnHost} {
		failures = errors.Join(failures, reconnecting(ctx, t.h, func() error { return repair(ctx, damaged) }))
		if damaged, err = t.findDamaged(ctx); err != nil {
			return err
		}
		if len(damaged) == 0 {
			t.sent.Notes = append(t.sent.Notes, "repaired damaged files in the host's store, as a power cut can leave them: "+found)
			return nil
		}
	}
	return errors.Join(fmt.Errorf("the host's store has damaged files that could not be repaired: %s "+
		"(run nix-store --verify --check-contents --repair there as root, and deploy again)", describePaths(damaged)), failures)
}

// describePaths names the first few of some paths.
func describePaths(paths []string) string {
	const most = 3
	if len(paths) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(paths[:most], ", "), len(paths)-most)
	}
	return strings.Join(paths, ", ")
}

// findDamaged runs verify.sh.
func (t *transfer) findDamaged(ctx context.Context) ([]string, error) {
	defer every(ctx, 2*interval, func(context.Context) { t.job.Meter("verifying paths that the host got before its last boot") })()
	var answer bytes.Buffer
	text := program("verify.sh", shell.Vars{"toplevel": t.job.Toplevel, "roots": t.job.lines()})
	err := reconnecting(ctx, t.h, func() error {
		answer.Reset()
		// The copy's own limit applies.
		return t.h.Run(ctx, remote.Script{Doing: "verifying the host's store", Text: text, Output: &answer, Timeout: -1})
	})
	if err != nil {
		return nil, err
	}
	damaged := strings.Fields(answer.String())
	for _, path := range damaged {
		if err := validPath(path); err != nil {
			return nil, fmt.Errorf("verifying the host's store: %w", err)
		}
	}
	return damaged, nil
}

// sendAgain replaces damaged paths by those of the build host or the deployer.
func (t *transfer) sendAgain(ctx context.Context, damaged []string) error {
	if t.job.BuiltThere {
		return nil
	}
	if b := t.job.From; b != nil {
		paths, err := b.contents(ctx, t.job)
		if err != nil {
			return err
		}
		s := t.streamOf(only(paths, damaged))
		s.repairs = true
		return t.passOn(ctx, s)
	}
	paths, err := t.query(ctx, damaged...)
	if err != nil {
		return err
	}
	s := stream{paths: only(paths, damaged), unpack: "gzip -dc", repairs: true}
	failed, err := t.feed(ctx, s, "from this machine", func(_ context.Context, w io.Writer) error { return writeArchives(w, s.paths) })
	return errors.Join(failed, err)
}

// writeArchives writes the archives of paths in the deployer's store as one gzip stream.
func writeArchives(w io.Writer, paths []narinfo.NarInfo) error {
	zipped := gzip.NewWriter(w)
	for _, p := range paths {
		if err := nar.Write(zipped, p.StorePath, p.NarSize); err != nil {
			return err
		}
	}
	return zipped.Close()
}

// repairOnHost has the host fetch damaged paths from its own caches, or build them again.
func (t *transfer) repairOnHost(ctx context.Context, damaged []string) error {
	text := program("repair.sh", shell.Vars{"damaged": strings.Join(damaged, "\n")})
	return t.runNix(ctx, t.h, remote.Script{Doing: "repairing the host's store", Text: text}, t.newOutput())
}
