package evaluation

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

const lockedURL = "git://example.org/fleet?rev=1"

// fetcher answers nix flake metadata, and records the kind of each call.
type fetcher struct {
	// resolved and locked are the attributes in its answers, as JSON without braces. lockedAgain, if set, is for lockedURL.
	resolved, locked, lockedAgain string
	// failing are the numbers of the calls that fail, from 1. A refresh prints warning, and takes so long.
	failing []int
	warning string
	takes   time.Duration
	// remote is what git ls-remote prints.
	remote string
	calls  []string
}

func (f *fetcher) Run(ctx context.Context, c child.Command) (result child.Result, err error) {
	locked := f.locked
	switch {
	case c.Name == "git":
		f.calls = append(f.calls, strings.Join(c.Args[2:4], " "))
		if slices.Contains(f.failing, len(f.calls)) {
			return result, errors.New("git failed")
		}
		return child.Result{Stdout: []byte(f.remote)}, nil
	case slices.Contains(c.Args, "--refresh"):
		f.calls = append(f.calls, "refresh")
		result.Stderr = []byte(f.warning)
		select {
		case <-time.After(f.takes):
		case <-ctx.Done():
			return result, ctx.Err()
		}
	case slices.Contains(c.Args, lockedURL):
		f.calls = append(f.calls, "locked")
		locked += f.lockedAgain
	default:
		f.calls = append(f.calls, "cached")
	}
	if slices.Contains(f.failing, len(f.calls)) {
		return result, errors.New("nix failed")
	}
	result.Stdout = fmt.Appendf(nil, `{"resolved":{%s},"locked":{%s},"url":%q}`, f.resolved, locked, lockedURL)
	return result, nil
}

func TestResolve(t *testing.T) {
	checkout, bare := t.TempDir(), t.TempDir()
	if err := os.Mkdir(filepath.Join(checkout, ".git"), 0o755); err != nil {
		t.Fatal(err)
	}
	const (
		refreshed = "cached refresh locked"
		fellBack  = "cached refresh cached locked"
		doubted   = "cached refresh u refs/heads/main locked"
		branch    = `"type":"git","url":"u?dir=sub","ref":"main","rev":"1"`
		tag       = `"type":"git","url":"u","ref":"refs/tags/v1","rev":"1"`
		fatal     = "fatal: unable to get credential storage lock"
		waiting   = "waiting for Nix to fetch fleet"
		outlook   = waiting + "; will use the cached commit after 2m0s, or at once with --offline"
	)
	pinned := Resolution{Locked: lockedURL, GitRef: "1"}
	fresh, stale := Resolution{Locked: lockedURL}, Resolution{Locked: lockedURL, Stale: true, Unreachable: true}
	for name, c := range map[string]struct {
		args        []string
		nix         fetcher
		calls, says string
		want        Resolution
	}{
		"a checkout":          {nix: fetcher{locked: `"type":"git","url":"file://` + checkout + `"`}, calls: "cached"},
		"a folder":            {nix: fetcher{locked: `"type":"path"`}, calls: "cached"},
		"a bare repository":   {nix: fetcher{locked: `"type":"git","url":"file://` + bare + `"`}, calls: refreshed, want: fresh},
		"an unknown type":     {nix: fetcher{resolved: `"type":"fossil"`}, calls: refreshed, want: fresh},
		"a commit":            {nix: fetcher{resolved: `"type":"github","rev":"1"`}, calls: "cached locked", want: pinned},
		"a branch":            {nix: fetcher{resolved: `"ref":"fix"`}, calls: refreshed, want: Resolution{Locked: lockedURL, GitRef: "fix"}},
		"a tarball":           {nix: fetcher{resolved: `"type":"tarball","rev":"1"`}, calls: refreshed, want: pinned},
		"a tarball's hash":    {nix: fetcher{resolved: `"type":"tarball","narHash":"1"`}, calls: "cached locked", want: fresh},
		"--offline":           {args: []string{"--offline"}, calls: "cached locked", want: Resolution{Locked: lockedURL, Stale: true}},
		"--refresh":           {args: []string{"--refresh"}, nix: fetcher{resolved: `"rev":"1"`}, calls: "cached locked", want: pinned},
		"the fetch fails":     {nix: fetcher{failing: []int{2}}, calls: fellBack, want: stale},
		"Nix falls back":      {nix: fetcher{warning: "warning: timeout; using cached version"}, calls: refreshed, want: stale},
		"only git complains":  {nix: fetcher{locked: branch, warning: "ssh: no route\nfatal: Could not read", failing: []int{3}}, calls: doubted, want: stale},
		"but it has fetched":  {nix: fetcher{locked: branch, warning: fatal, remote: "1\trefs/heads/main\n"}, calls: doubted, want: fresh},
		"the server is ahead": {nix: fetcher{locked: branch, warning: fatal, remote: "2\trefs/heads/main\n"}, calls: doubted, want: stale},
		"the branch is gone":  {nix: fetcher{locked: branch, warning: "fatal: couldn't find remote ref"}, calls: doubted, want: stale},
		"an annotated tag": {nix: fetcher{locked: tag, warning: fatal, remote: "2\trefs/tags/v1\n1\trefs/tags/v1^{}\n"},
			calls: "cached refresh u refs/tags/v1 locked", want: fresh},
		"it's about an input": {nix: fetcher{locked: `"type":"github"`, warning: fatal}, calls: refreshed, want: fresh},
		"git says nothing":    {nix: fetcher{locked: branch}, calls: refreshed, want: fresh},
		"a harmless warning":  {nix: fetcher{warning: "warning: redirecting to https://example.org/"}, calls: refreshed, want: fresh},
		"a broken new commit": {nix: fetcher{failing: []int{2, 3}}, calls: "cached refresh cached"},
		"a slow server":       {nix: fetcher{takes: time.Minute}, calls: refreshed, says: outlook, want: fresh},
		"the server hangs":    {nix: fetcher{takes: time.Hour}, calls: fellBack, says: outlook, want: stale},
		"a long first fetch":  {nix: fetcher{failing: []int{1}, takes: time.Hour}, calls: refreshed, says: waiting, want: fresh},
		"no flake at all":     {nix: fetcher{failing: []int{1, 2}}, calls: "cached refresh"},
		"an inexact URL":      {nix: fetcher{lockedAgain: `"lfs":true`}, calls: refreshed},
	} {
		synctest.Test(t, func(t *testing.T) {
			var said strings.Builder
			l := Lookup{Runner: &c.nix, Flake: "fleet", Args: c.args, Wait: DeployWait, Stderr: func() io.Writer { return &said }}
			got := l.Resolve(t.Context())
			if calls := strings.Join(c.nix.calls, " "); got != c.want || calls != c.calls || strings.TrimSpace(said.String()) != c.says {
				t.Errorf("%s: got %+v after %q, and it said %q", name, got, calls, &said)
			}
		})
	}
}

func TestLockedURL(t *testing.T) {
	for _, c := range []struct {
		found refs
		want  string
	}{
		{refs{URL: "gitlab:a/b/1", Locked: attributes{"host": "example.org"}}, "gitlab:a/b/1?host=example.org"},
		{refs{URL: "gitlab:a/b/1?dir=x&host=example.org", Locked: attributes{"host": "example.org"}}, "gitlab:a/b/1?dir=x&host=example.org"},
		{refs{URL: "git://example.org/a?rev=1", Locked: attributes{"submodules": true}}, "git://example.org/a?rev=1&submodules=1"},
		{refs{URL: "git://example.org/a?rev=1", Locked: attributes{"submodules": false}}, "git://example.org/a?rev=1"},
	} {
		if got := c.found.lockedURL(); got != c.want {
			t.Errorf("got %s, want %s", got, c.want)
		}
	}
}
