package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file keeps a broken flake from getting in the way of a rollback. It only suggests a command with an earlier
// commit, because the addresses and host keys in an old map may be out of date.

// nextStep is an error with a hint that only the failed run can give.
type nextStep struct {
	error
	hint string
}

func (e nextStep) Unwrap() error { return e.error }

// searchLimit bounds the search for a commit that evaluates.
const searchLimit = 30 * time.Second

// byHand has two commands, because a system that failed usually has no generation, and --rollback would then skip the last good one.
const byHand = "to roll a host back without the flake, run this in a folder that has none:\n  deploy-ssh rollback --target-host USER@HOST\n" +
	"Or log in with ssh and run one of these as root.\n" +
	"If the bad system has no generation, as after most failed deploys:\n  /nix/var/nix/profiles/system/bin/switch-to-configuration switch\n" +
	"If it is the current one in nixos-rebuild list-generations:\n  nixos-rebuild switch --rollback"

// withNextStep adds a hint to an error about the node map. The run is over, so it may change the flags.
func (f *mapFlags) withNextStep(ctx context.Context, p Process, h pipeline.History, err error) error {
	bad, ok := errors.AsType[*flake.MapError](err)
	if !ok || ctx.Err() != nil || distrust(p, f.set) != "" {
		return err
	}
	for _, word := range f.on {
		if isFlakeDir(p, word) && bad.Ref == nodemap.WithAttribute(nodemap.DefaultFlake) {
			return nextStep{err, fmt.Sprintf("%q was read as a node; for the flake in that folder, write ./%[1]s", word)}
		}
	}
	if !f.verb.Has(pipeline.HelpsInOutage) {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, searchLimit)
	defer cancel()
	if !f.flakeIsBroken(ctx, p, bad) {
		return err
	}
	if source, _, _ := strings.Cut(f.ref, "#"); !noFlake(f.source.NixArgs) {
		// If the word after # is a node, its deploys are in the history of the default map.
		ofDefault := pipeline.Recall(p.deployer(), f.reportDir, pipeline.MapSum(p.deployer(), source, nil, false))
		for _, revision := range pipeline.EarlierRevisions(ctx, p.deployer(), source, h, ofDefault) {
			// The attribute is gone once it has turned out to be a node.
			_, attribute, _ := strings.Cut(f.ref, "#")
			f.ref = strings.TrimSuffix(revision.Flake+"#"+attribute, "#")
			if !f.loads(ctx, p) {
				continue
			}
			// That commit may keep fewer generations than today's map.
			if f.verb == pipeline.GC && !f.given("keep-generations") && !f.given("keep-days") {
				_ = f.set.Set("keep-generations", "0") // gc has this flag, and 0 is valid
			}
			return nextStep{err, describeRevision(revision) + "\n  " + f.commandLine(p)}
		}
	}
	if f.verb == pipeline.Rollback {
		return nextStep{err, byHand}
	}
	return err
}

// flakeIsBroken reports whether the error is the fault of the flake, and not of the command line or of this machine. A
// node that was removed on purpose must not come back through an earlier commit.
func (f *mapFlags) flakeIsBroken(ctx context.Context, p Process, bad *flake.MapError) bool {
	if bad.Cause != nil {
		nix, ok := errors.AsType[*child.Error](bad)
		return ok && nix.Cause == nil && !flake.LacksOutput(bad, bad.Ref)
	}
	whole := *f
	whole.on, whole.exclude = nil, nil
	return !whole.loads(ctx, p)
}

// loads reports whether the map evaluates and has the selected nodes. It prints nothing and contacts no host.
func (f *mapFlags) loads(ctx context.Context, p Process) bool {
	p.Stdin, p.Stderr, p.display = nil, io.Discard, display{}
	f.describesUses = true // so that the next run still mentions them
	m, err := f.load(ctx, p)
	if err == nil {
		m.Close()
	}
	return err == nil
}

// suggestNoEval tells somebody whose systems don't evaluate how to see the hosts anyway.
func (f *mapFlags) suggestNoEval(p Process) {
	if !f.json && !f.given("no-eval") && f.set.Set("no-eval", "true") == nil {
		say(p.Stderr, "hint: to see the hosts without evaluating their systems, run:\n  %s", f.commandLine(p))
	}
}

func describeRevision(r pipeline.EarlierRevision) string {
	which := "the newest commit that evaluates"
	if !r.Deployed.IsZero() {
		which = "which you deployed on " + report.When(r.Deployed)
	}
	return fmt.Sprintf("if this can't wait, use the node map of commit %.8s, %s. Its addresses and host keys may be out of date.", r.Commit, which)
}

// commandLine repeats the run's command with its present reference. If an argument may be secret, or came from standard
// input, the line ends in an ellipsis, which is no valid argument.
func (f *mapFlags) commandLine(p Process) string {
	call := callOf(p, f.set, string(f.verb), f.ref, f.source.NixArgs)
	words := []string{"deploy-ssh", f.set.Name()}
	if f.ref != "" && (f.ref != nodemap.DefaultFlake || f.given("store-path") || p.getenv(settings.KeyFlake) != "") {
		words = append(words, f.ref)
	}
	fromStdin := slices.Contains(strings.Split(strings.Join(slices.Concat(f.on, f.exclude), ","), ","), "-")
	command := func() string { return strings.Join(append(call.Assignments, shell.Line(words...)), " ") }
	keep := ""
	if len(call.Variables) > 0 {
		keep = "\nKeep " + strings.Join(call.Variables, ", ") + " set for this command."
	}
	if !call.Repeats || fromStdin {
		return command() + " …" + keep
	}
	words = append(words, f.operands...)
	for _, flag := range call.Flags {
		words = append(words, flag.Words...)
	}
	if len(f.afterDash) > 0 {
		words = slices.Concat(words, []string{"--"}, f.afterDash)
	}
	return command() + keep
}
