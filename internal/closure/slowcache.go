package closure

import "github.com/nix-community/go-nix/pkg/narinfo"

const (
	// A cache has so many seconds for its first answer. The longer time covers a cold start, or a dead first name server.
	shortCacheWait, longCacheWait = 4, 15
	// worthWaiting is how many bytes a host must lack for the longer time. A dead cache must not slow a small copy.
	worthWaiting = 10 << 20
)

// deservesLongerWait reports whether the host should try its caches again, with more time.
func (p preflight) deservesLongerWait(paths []narinfo.NarInfo) bool {
	return len(p.dead) > 0 && narBytes(p.lacks(paths)) >= worthWaiting
}
