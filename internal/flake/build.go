package flake

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/nixlog"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

// Builder builds the systems of nodes.
type Builder struct {
	Runner child.Runner
	// Elsewhere says that the runner leads to another machine, which has Roots and the store.
	Elsewhere bool
	// Roots is an existing, empty directory with an absolute path. Links in it protect the systems
	// from the garbage collector.
	Roots string
	// Limit bounds one build of all systems; 0 means [BuildLimit].
	Limit time.Duration
	// Options are settings of Nix, each a name and a value.
	Options [][2]string
	// Logs says that builders' output goes to Stderr as it comes. Without it,
	// the last lines of a failed builder's output are part of its error.
	Logs bool
	// Stderr receives Nix's messages as they come, except for the errors that Build returns; nil means nobody.
	Stderr io.Writer
	// Tracker learns how far the builds are; nil means nobody.
	Tracker *nixlog.Tracker
	// RunThere is the beginning of a command that runs a program on the other machine.
	RunThere string
	// Turn, if not nil, is held while Nix builds. Each run of Nix has max-jobs to itself, so builders that share a
	// machine take turns.
	Turn *sync.Mutex
}

// errStopped is the error of what was left unbuilt because of [building.StopsAtFirstError].
var errStopped = errors.New("not built: another build has failed, and keep-going is off")

// Build builds the systems that aren't in the store, and what the nodes' steps need, all together. The
// first result has an error for each node that lacks something afterwards, by name. The second one is
// an error of the whole build: a cancelled context, a limit, or no Nix.
func (b Builder) Build(ctx context.Context, nodes []nodemap.Node) (map[string]error, error) {
	limit := cmp.Or(b.Limit, BuildLimit)
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("building took longer than %v", limit))
	defer cancel()
	var wanted []nodemap.Need
	for _, n := range nodes {
		b.Tracker.Set(n.Name, building.Waiting)
		wanted = append(wanted, needsOf(n)...)
	}
	missing, err := b.build(ctx, nodes, lists.Distinct(wanted))
	if err != nil {
		return nil, err
	}
	failed := map[string]error{}
	for _, n := range nodes {
		for _, need := range needsOf(n) {
			if err := missing[need]; err != nil && failed[n.Name] == nil {
				failed[n.Name] = err
			}
		}
		if failed[n.Name] == nil {
			b.Tracker.Set(n.Name, building.Ready)
		} else {
			b.Tracker.Set(n.Name, building.Failed)
		}
	}
	return failed, nil
}

// needsOf are a node's system and profiles, and what its steps need.
func needsOf(n nodemap.Node) []nodemap.Need { return append(n.Payload(), n.Needs...) }

// build builds store paths, and returns why each one is missing that is.
func (b Builder) build(ctx context.Context, nodes []nodemap.Node, wanted []nodemap.Need) (map[nodemap.Need]error, error) {
	failed := map[nodemap.Need]error{}
	groups := [][]nodemap.Need{wanted}
	for i := 0; i < len(groups); i++ {
		group, links := groups[i], fmt.Sprintf("build-%d", i)
		if len(group) == 0 {
			continue
		}
		out, joint := b.realise(ctx, links, lists.Map(group, nodemap.Need.Target), b.watcher(nodes, group))
		if stopped(joint) {
			return nil, joint
		}
		if joint == nil {
			maps.Copy(failed, b.compare(ctx, group, out))
			continue
		}
		cut, err := b.blame(ctx, links, group, joint, failed)
		if err != nil {
			return nil, err
		}
		if len(cut) == 0 {
			continue
		}
		if len(cut) == len(group) {
			for _, n := range cut {
				failed[n] = &child.Error{Subject: "building " + n.Target(), ExitCode: 1, Stderr: words(joint)}
			}
			continue
		}
		if building.StopsAtFirstError(b.Options) {
			for _, n := range cut {
				failed[n] = errStopped
			}
			continue
		}
		groups = append(groups, b.regroup(ctx, cut)...)
	}
	return failed, nil
}

// watcher watches the build of a group, and follows the nodes that need nothing else.
func (b Builder) watcher(nodes []nodemap.Node, group []nodemap.Need) nixlog.Watcher {
	wanted := map[string][]nodemap.Need{}
	for _, n := range nodes {
		if !slices.ContainsFunc(needsOf(n), func(need nodemap.Need) bool { return !slices.Contains(group, need) }) {
			wanted[n.Name] = needsOf(n)
		}
	}
	return nixlog.Watcher{Messages: b.Stderr, Logs: b.Logs, Tracker: b.Tracker, Wanted: wanted, Here: !b.Elsewhere, RunThere: b.RunThere}
}

// regroup divides what Nix dropped into groups for another try.
//
// Nix 2.8 to 2.26, and maybe later versions, drop all builds, in spite of --keep-going, when they
// reach a derivation that no available machine can build; 2.34 does not. Usually it is for another
// platform. So what is for this platform is built together, and each of the others alone, where it
// can't stop another build. A wrong guess only costs time.
func (b Builder) regroup(ctx context.Context, cut []nodemap.Need) [][]nodemap.Need {
	args := []string{"--query", "--binding", "system"}
	for _, n := range cut {
		args = append(args, n.DrvPath.String())
	}
	result, _ := b.Runner.Run(ctx, child.Command{Name: "nix-store", Args: args, Subject: "nix-store --query --binding system"})
	platforms := strings.Fields(string(result.Stdout))
	groups := [][]nodemap.Need{nil}
	for i, n := range cut {
		if i < len(platforms) && platforms[i] != platform {
			groups = append(groups, []nodemap.Need{n})
		} else {
			groups[0] = append(groups[0], n)
		}
	}
	return groups
}

// platform is Nix's name for this machine's platform.
var platform = cmp.Or(map[string]string{"amd64": "x86_64", "arm64": "aarch64", "386": "i686"}[runtime.GOARCH], runtime.GOARCH) + "-" + runtime.GOOS

// realise builds or fetches and returns the paths that are there now.
// Each call needs a name of its own for its links.
func (b Builder) realise(ctx context.Context, name string, targets []string, watcher nixlog.Watcher) ([]string, error) {
	if b.Turn != nil {
		b.Turn.Lock()
		defer b.Turn.Unlock()
	}
	// No --no-build-output: it would switch the format back to plain text.
	args := b.withOptions("--realise", "--keep-going", "--add-root", filepath.Join(b.Roots, name), "--indirect", "--log-format", "internal-json")
	var result child.Result
	var err error
	said := watcher.Watch(func(log io.Writer) {
		result, err = b.Runner.Run(ctx, child.Command{
			Name: "nix-store", Args: append(args, targets...), Stderr: log, Subject: "nix-store --realise",
		})
	})
	if failed, ok := errors.AsType[*child.Error](err); ok {
		failed.Stderr = said
	}
	if err != nil {
		return nil, err
	}
	return strings.Fields(string(result.Stdout)), nil
}

func (b Builder) withOptions(args ...string) []string {
	return append(args, Request{Options: b.Options}.options()...)
}

// stopped reports whether an error says nothing about the systems.
func stopped(err error) bool {
	var failed *child.Error
	return err != nil && (!errors.As(err, &failed) || failed.Cause != nil)
}

// compare checks that the built paths are those of the map.
func (b Builder) compare(ctx context.Context, wanted []nodemap.Need, links []string) map[nodemap.Need]error {
	failed := map[nodemap.Need]error{}
	paths, err := b.resolve(ctx, links)
	for i, n := range wanted {
		switch {
		case err != nil:
			failed[n] = fmt.Errorf("building %s: %w", n.Target(), err)
		case i >= len(paths):
			failed[n] = fmt.Errorf("building %s: nix-store printed no output path", n.Target())
		case paths[i] != n.Path.String():
			failed[n] = fmt.Errorf("building %s: the result is %.300q, not %s", n.Target(), paths[i], n.Path)
		}
	}
	return failed
}

// resolve returns the store paths that links lead to. Another machine is asked once for all of them.
func (b Builder) resolve(ctx context.Context, links []string) ([]string, error) {
	if b.Elsewhere {
		args := append([]string{"--query", "--resolve"}, links...)
		result, err := b.Runner.Run(ctx, child.Command{Name: "nix-store", Args: args, Subject: "nix-store --query --resolve"})
		return strings.Fields(string(result.Stdout)), err
	}
	var paths []string
	for _, link := range links {
		path, err := os.Readlink(link) // only one step, because the output may itself be a link
		if err != nil {
			return nil, err
		}
		paths = append(paths, path)
	}
	return paths, nil
}

// blame finds out which paths are missing after a joint build failed, and adds to failed what Nix
// said about each. It returns those about which Nix said nothing. It builds nothing: from an
// output path alone, Nix doesn't know how to build it.
func (b Builder) blame(ctx context.Context, links string, wanted []nodemap.Need, joint error, failed map[nodemap.Need]error) (cut []nodemap.Need, err error) {
	said := paragraphs(words(joint))
	for i, n := range wanted {
		// This also creates the link, since the failed build created none.
		_, missing := b.realise(ctx, fmt.Sprintf("%s-alone-%d", links, i), []string{n.Path.String()}, nixlog.Watcher{})
		if stopped(missing) {
			return nil, missing
		}
		if missing == nil {
			continue
		}
		if n.DrvPath.IsZero() {
			failed[n] = missing
			continue
		}
		needed, err := b.Runner.Run(ctx, child.Command{
			Name: "nix-store", Args: []string{"--query", "--requisites", n.DrvPath.String()}, Subject: "nix-store --query --requisites",
		})
		if stopped(err) {
			return nil, err
		}
		own := about(append(strings.Fields(string(needed.Stdout)), n.Path.String()), said)
		if own == "" {
			cut = append(cut, n)
			continue
		}
		failed[n] = &child.Error{Subject: "building " + n.Target(), ExitCode: 1, Stderr: diagnosis.WithDownBuilders(own, words(joint))}
	}
	return cut, nil
}

// about joins those of Nix's errors that name one of the paths.
func about(paths, said []string) string {
	set := lists.Set(paths)
	return strings.Join(slices.DeleteFunc(slices.Clone(said), func(p string) bool { return !names(p, set) }), "\n")
}

// paragraphs splits Nix's standard error into its errors: each begins with
// "error:" at the start of a line and goes on over the indented lines below.
// It leaves out the last error of nix-store, which lists everything that it was asked for.
func paragraphs(text string) []string {
	var all []string
	inside := false
	for _, line := range strings.Split(text, "\n") {
		switch {
		case strings.HasPrefix(line, "error: build of '"):
			inside = false
		case strings.HasPrefix(line, "error:"):
			all = append(all, line)
			inside = true
		case inside && (strings.HasPrefix(line, " ") || line == ""):
			all[len(all)-1] += "\n" + line
		default:
			inside = false
		}
	}
	return lists.Map(all, strings.TrimSpace)
}

// names reports whether the first line of a paragraph has one of the paths in quotes, as Nix writes them.
func names(paragraph string, paths map[string]bool) bool {
	first, _, _ := strings.Cut(paragraph, "\n")
	for i, part := range strings.Split(first, "'") {
		if path, _, _ := strings.Cut(part, "!"); i%2 == 1 && paths[path] { // of DRV!OUT
			return true
		}
	}
	return false
}
