package closure

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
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
	_, err = t.verify(ctx, job.lines())
	return t.sent.Notes, err
}

// asksForLeftovers reports whether the scripts of a copy look for paths from before the boot. They can't for a build, whose
// inputs are outside the closure that is copied.
func (j Job) asksForLeftovers() bool { return !j.Derivations && len(j.inputs) == 0 }

// needsVerifying reports whether a finished copy may have damaged paths. A connection may have been lost to a power cut.
func (t *transfer) needsVerifying() bool {
	return t.job.Derivations || (t.job.asksForLeftovers() && (t.leftovers || t.dropped))
}

// mayHaveDamagedDerivations reports whether those can have failed a copy from the deployer. Nix adds no derivation that
// refers to one which it can't parse.
func (t *transfer) mayHaveDamagedDerivations(failure error) bool {
	return t.job.Derivations && t.job.From == nil && len(t.lacked) > 0 && strings.Contains(failure.Error(), "error parsing derivation")
}

// modified is how nix-store --verify-path names a damaged path.
var modified = regexp.MustCompile(`path '(/[^']+)' was modified`)

// damageHere names a path that the host lacks and that is damaged in the deployer's store; nil if Nix finds none.
func (t *transfer) damageHere(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second) // the copy's own error waits for this
	defer cancel()
	args := append([]string{"--verify-path"}, pathNames(t.lacked)...)
	result, _ := t.Runner.Run(ctx, child.Command{Name: "nix-store", Args: append(args, t.options()...)})
	if found := modified.FindSubmatch(result.Stderr); found != nil {
		return fmt.Errorf("a path is damaged on this machine; repair it with:\n  sudo nix-store --repair-path %s", found[1])
	}
	return nil
}

// repairAndResume verifies what the host had before a copy that has failed, and goes on if it could repair something.
func (t *transfer) repairAndResume(ctx context.Context, failure error) error {
	present := lists.Without(pathNames(t.paths), t.host.missing)
	repaired, err := t.verify(ctx, strings.Join(present, "\n"))
	if !repaired {
		return errors.Join(failure, err)
	}
	return t.take(ctx, t.stream, t.nixCopy)
}

// verify checks and repairs the closures of roots, which are one a line.
func (t *transfer) verify(ctx context.Context, roots string) (repaired bool, err error) {
	damaged, err := t.findDamaged(ctx, roots)
	if err != nil || len(damaged) == 0 {
		return false, err
	}
	found := lists.Some(damaged, 3, 3)
	t.job.Progress("repairing damaged files in the host's store: " + found)
	var failures error
	for _, repair := range []func(context.Context, []string) error{t.sendAgain, t.repairOnHost} {
		// Like a copy, a repair goes on over new connections for as long as it makes progress.
		for fruitless := 0; fruitless < attempts; {
			before := len(damaged)
			failure := repair(ctx, damaged)
			if remote.IsLost(failure) && ctx.Err() == nil {
				t.job.Progress("connecting again: " + failure.Error())
				if err := t.reconnect(ctx); err != nil {
					return false, fmt.Errorf("%w; connecting again: %w", failure, err)
				}
			}
			if damaged, err = t.findDamaged(ctx, roots); err != nil {
				return false, err
			}
			if len(damaged) == 0 {
				t.sent.Notes = append(t.sent.Notes, "repaired damaged files in the host's store, as a power cut can leave them: "+found)
				return true, nil
			}
			fruitless++
			if len(damaged) < before {
				fruitless = 0
			}
			if !remote.IsLost(failure) || fruitless == attempts {
				failures = errors.Join(failures, failure)
				break
			}
		}
	}
	return false, errors.Join(fmt.Errorf("the host's store has damaged files that could not be repaired: %s "+
		"(a repair needs root; run nix-store --verify --check-contents --repair there, and deploy again)", lists.Some(damaged, 3, 3)), failures)
}

// findDamaged runs verify.sh.
func (t *transfer) findDamaged(ctx context.Context, roots string) ([]string, error) {
	defer every(ctx, 2*interval, func(context.Context) { t.job.Meter("verifying paths that the host got before its last boot") })()
	var answer bytes.Buffer
	text := program("verify.sh", shell.Vars{"toplevel": t.job.Toplevel, "roots": roots, "builds": t.job.Derivations})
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
	if t.job.Derivations { // only these and their sources have come from here
		return t.sendFromHere(ctx, only(t.paths, damaged))
	}
	if t.job.BuiltThere {
		return nil
	}
	if b := t.job.From; b != nil {
		paths, err := b.contents(ctx, t.job)
		if err != nil {
			return err
		}
		return inRepairStreams(only(paths, damaged), func(s stream) error { return t.relay(ctx, s) })
	}
	paths, err := t.query(ctx, damaged...)
	if err != nil {
		return err
	}
	return t.sendFromHere(ctx, only(paths, damaged))
}

func (t *transfer) sendFromHere(ctx context.Context, paths []narinfo.NarInfo) error {
	return inRepairStreams(sendingOrder(paths), func(s stream) error { return t.upload(ctx, s, nil) })
}

// inRepairStreams sends damaged paths again. It goes on after a refusal, which may only say that the host lacks other paths.
func inRepairStreams(paths []narinfo.NarInfo, send func(stream) error) (err error) {
	for len(paths) > 0 && (err == nil || isRefusal(err)) {
		s := stream{paths: forwardable(paths), repairs: true}
		err = send(s)
		paths = paths[len(s.paths):]
	}
	return err
}

// repairOnHost has the host fetch damaged paths from its own caches, or build them again.
func (t *transfer) repairOnHost(ctx context.Context, damaged []string) error {
	text := program("repair.sh", shell.Vars{"damaged": strings.Join(damaged, "\n")})
	return t.runNix(ctx, remote.Script{Doing: "repairing the host's store", Text: text, Attended: true}, t.newOutput())
}
