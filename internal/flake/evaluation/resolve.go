package evaluation

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// These limit the wait for a flake's server, if Nix has a cached commit to go on with.
const (
	DeployWait = 2 * time.Minute
	ShortWait  = 5 * time.Second
)

// KeepCached is the setting with which Nix never considers its cache too old. --offline would also turn off binary caches.
var KeepCached = [2]string{"tarball-ttl", "4294967295"}

// AboutKeepCached reports whether a line is the daemon's warning that it ignores [KeepCached]. Only the client needs that setting.
func AboutKeepCached(line string) bool {
	return strings.Contains(strings.ToLower(line), "ignoring the client-specified setting 'tarball-ttl'") // Lix capitalises it
}

// Lookup asks Nix which commit a flake reference stands for.
type Lookup struct {
	Runner child.Runner
	// Flake is the reference without an attribute. Flags and Args are the arguments for Nix before and after it.
	Flake       string
	Flags, Args []string
	// Wait is how long the server may take, if the flake is cached.
	Wait time.Duration
	// NeedsNewest says that the caller fails after that time.
	NeedsNewest bool
	// Untrusted says that the flake may be hostile.
	Untrusted bool
	// Stderr returns a new writer for messages to the operator.
	Stderr func() io.Writer
}

// Resolution is the result of a [Lookup].
type Resolution struct {
	// Locked is a reference that can't move. It is empty for a working tree, and if Nix gives none.
	Locked string
	// Stale says that the flake is the cached one, and its server may have a newer one.
	Stale bool
	// Unreachable says that it is stale because the fetch has failed, and not because of --offline.
	Unreachable bool
	// GitRef is the commit, branch or tag that the reference asks for; empty for the default branch.
	GitRef string
}

// Resolve finds the flake's present commit, or else the cached one. It leaves errors to the evaluation, which meets them again.
func (l Lookup) Resolve(ctx context.Context) Resolution {
	if isPath(l.Flake) {
		return Resolution{}
	}
	found, err := l.cached(ctx, l.Flake)
	isCached := err == nil
	fresh := false
	isOffline := slices.Contains(l.Args, "--offline")
	if (!isCached || found.canMove()) && !isOffline {
		found, fresh, err = l.refresh(ctx, isCached)
		if err != nil && isCached {
			// We ask again because the fetch may have worked. A broken new commit must fail the run.
			found, err = l.cached(ctx, l.Flake)
		}
	}
	if err != nil || found.inWorkingTree() {
		return Resolution{}
	}
	gitRef := cmp.Or(found.Resolved.text("rev"), found.Resolved.text("ref"))
	isStale := found.canMove() && !fresh
	return Resolution{Locked: l.confirmed(ctx, found), Stale: isStale, Unreachable: isStale && !isOffline, GitRef: gitRef}
}

// isPath reports whether a reference is a folder on this machine, as opposed to a URL or a name in the registry.
func isPath(flake string) bool {
	return flake == "" || flake[0] == '.' || flake[0] == '/' || strings.HasPrefix(flake, "path:")
}

// gitWithoutNetwork leaves git its own rules for local repositories, because Nix reads the default branch from its clone with
// git ls-remote (readHeadCached in git.cc). GIT_ALLOW_PROTOCOL=file would also allow local submodules, which git refuses.
const gitWithoutNetwork = "GIT_CONFIG_PARAMETERS='protocol.git.allow=never' 'protocol.ssh.allow=never' " +
	"'protocol.http.allow=never' 'protocol.https.allow=never'"

// cached asks about a flake as Nix's cache has it. git must stay off the network, because Nix fetches some references in every call.
func (l Lookup) cached(ctx context.Context, flake string) (refs, error) {
	l.Args = slices.DeleteFunc(slices.Clone(l.Args), func(arg string) bool { return arg == "--refresh" })
	c := child.Command{Args: []string{"--option", KeepCached[0], KeepCached[1]}, Env: []string{gitWithoutNetwork}}
	if l.Untrusted { // its runner sets this variable, which overrides git's settings
		c.Env = []string{"GIT_ALLOW_PROTOCOL=none"}
	}
	// Newer Nix locks its clone of a repository during a fetch, even against readers.
	found, _, err := l.ask(ctx, flake, c, "; if another command is stuck fetching it, stop that one")
	return found, err
}

var (
	// fellBack matches the warnings with which Nix falls back to its cache (git.cc and tarball.cc in libfetchers).
	fellBack = regexp.MustCompile(`continuing with the most recent version|using cached version`)
	// gitComplained only raises a doubt. Nix 2.20 to 2.30 ignore the exit status of git fetch, but git and its helpers
	// also print such lines in a fetch that works.
	gitComplained = regexp.MustCompile(`(?m)^(fatal|error): `)
)

// refresh asks the flake's server. fresh is false if Nix has answered from its cache after all.
func (l Lookup) refresh(ctx context.Context, isCached bool) (found refs, fresh bool, err error) {
	outlook := ""
	if isCached {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, l.Wait)
		defer cancel()
		outlook = fmt.Sprintf("; will use the cached commit after %v, or at once with --offline", l.Wait)
		if l.NeedsNewest {
			outlook = fmt.Sprintf("; will give up after %v, and --offline would use the cached commit", l.Wait)
		}
	}
	c := child.Command{Args: []string{"--refresh"}, Env: []string{"LC_ALL=C"}, Stderr: l.Stderr()}
	found, stderr, err := l.ask(ctx, l.Flake, c, outlook)
	if err != nil || fellBack.Match(stderr) {
		return found, false, err
	}
	isInDoubt := found.Locked.text("type") == "git" && gitComplained.Match(stderr)
	return found, !isInDoubt || l.isNewest(ctx, found.Locked), nil
}

// isNewest asks a git server whether its branch or tag is at the locked commit.
func (l Lookup) isNewest(ctx context.Context, locked attributes) bool {
	ctx, cancel := context.WithTimeout(ctx, l.Wait)
	defer cancel()
	url, _, _ := strings.Cut(locked.text("url"), "?")
	ref := locked.text("ref")
	if ref != "HEAD" && !strings.HasPrefix(ref, "refs/") {
		ref = "refs/heads/" + ref
	}
	result, err := l.Runner.Run(ctx, child.Command{Name: "git", Args: []string{"ls-remote", "--", url, ref, ref + "^{}"}, Dir: "/"})
	return err == nil && strings.Contains(string(result.Stdout), locked.text("rev")+"\t"+ref)
}

// confirmed returns Nix's locked reference if that leads to the same source. It may not, because a URL lacks some attributes.
func (l Lookup) confirmed(ctx context.Context, found refs) string {
	ctx, cancel := context.WithTimeout(ctx, l.Wait)
	defer cancel()
	locked := found.lockedURL()
	again, err := l.cached(ctx, locked)
	// Nix 2.8 keeps the hash in the URL of a tarball, and allRefs only says where to look for a commit.
	ignored := []string{"url", "allRefs"}
	if err != nil || !reflect.DeepEqual(again.Locked.without(ignored...), found.Locked.without(ignored...)) {
		return ""
	}
	return locked
}

// quietWait is how long Nix may take before we say what we are waiting for.
const quietWait = ShortWait + time.Second

// ask runs nix flake metadata with the arguments, variables and writer of c. outlook ends the message about a long wait.
func (l Lookup) ask(ctx context.Context, flake string, c child.Command, outlook string) (found refs, stderr []byte, err error) {
	c.Name = "nix"
	c.Args = slices.Concat([]string{"flake", "metadata", "--json", "--no-write-lock-file"}, Features, l.Flags, []string{flake}, l.Args, c.Args)
	running, done := context.WithCancel(ctx)
	var notice conc.WaitGroup
	notice.Go(func() {
		select {
		case <-running.Done():
		case <-time.After(quietWait):
			fmt.Fprintf(l.Stderr(), "waiting for Nix to fetch %s%s\n", redact.NewRedactor().Text(flake), outlook)
		}
	})
	result, err := l.Runner.Run(ctx, c)
	done()
	notice.Wait()
	if err == nil {
		err = json.Unmarshal(result.Stdout, &found)
	}
	return found, result.Stderr, err
}

// refs is what `nix flake metadata --json` says about a reference.
type refs struct {
	// Resolved is the reference after the registry was applied. Locked is what it stands for, and URL is Locked as a string.
	Resolved, Locked attributes
	URL              string
}

// canMove reports whether Nix fetches the flake, and may get other content next time.
func (r refs) canMove() bool {
	// Nix doesn't check a tarball against its rev.
	namesCommit := r.Resolved.text("rev") != "" && r.Resolved.text("type") != "tarball"
	return !r.inWorkingTree() && !namesCommit && r.Resolved.text("narHash") == ""
}

// inWorkingTree reports whether Nix reads the flake from a folder. It fetches and caches a bare repository like a remote one.
func (r refs) inWorkingTree() bool {
	place, local := lockedRef{URL: r.Locked.text("url")}.local()
	isCheckout := local && (exists(place, ".git") || exists(place, ".hg"))
	return isCheckout || r.Locked.text("type") == "path"
}

func exists(dir, name string) bool {
	_, err := os.Stat(filepath.Join(dir, name))
	return err == nil
}

// lockedURL is Nix's locked reference, with the parameters that older versions leave out.
func (r refs) lockedURL() string {
	locked := r.URL
	add := func(name, value string) {
		_, query, hasQuery := strings.Cut(locked, "?")
		switch {
		case !hasQuery:
			locked += "?" + name + "=" + value
		case !strings.Contains("&"+query, "&"+name+"="):
			locked += "&" + name + "=" + value
		}
	}
	if host := r.Locked.text("host"); host != "" {
		add("host", host)
	}
	if r.Locked["submodules"] == true {
		add("submodules", "1")
	}
	return locked
}
