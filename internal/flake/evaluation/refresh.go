package evaluation

import (
	"context"
	"regexp"
	"slices"
	"time"

	"github.com/tidwall/gjson"
)

// Nix resolves a branch or a tarball's URL only once an hour (tarball-ttl), so a deploy would miss what was just pushed.

// refreshLimit keeps a git server that hangs from holding up a deploy of the cached flake.
const refreshLimit = 2 * time.Minute

var (
	remoteRef = regexp.MustCompile(`^(github|gitlab|sourcehut|([a-z]+\+)?(https?|ssh|git)):`)
	pinnedRef = regexp.MustCompile(`[?&](rev|narHash)=|/[0-9a-f]{40}($|[?.])`)
	// usedCache matches the warnings with which Nix falls back to its cache by itself; see git.cc and tarball.cc in libfetchers.
	usedCache = regexp.MustCompile(`continuing with the most recent version|using cached version`)
)

func canMove(flake string) bool { return remoteRef.MatchString(flake) && !pinnedRef.MatchString(flake) }

// resolve returns the flake's present metadata. That updates Nix's cache, so the later calls of the run get the same revision.
func (a *Answers) resolve(ctx context.Context, flake string, q Question) ([]byte, error) {
	if !canMove(flake) || q.AllowStale {
		result, err := a.lock(ctx, q.Stderr)
		// An entry of the registry may lead to a branch.
		if err != nil || q.AllowStale || !canMove(gjson.GetBytes(result.Stdout, "resolvedUrl").Str) {
			return result.Stdout, err
		}
	}
	if !slices.Contains(q.Args, "--offline") {
		limited, cancel := context.WithTimeout(ctx, refreshLimit)
		defer cancel()
		if result, err := a.lock(limited, q.Stderr, "--refresh"); err == nil {
			a.stale = usedCache.Match(result.Stderr)
			return result.Stdout, nil
		}
	}
	a.stale = true
	result, err := a.lock(ctx, q.Stderr)
	return result.Stdout, err
}

// MayBeStale reports whether a remote flake has come from Nix's cache, because it could not be resolved again.
func (a *Answers) MayBeStale() bool { return a != nil && a.stale }
