package host

import (
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"regexp"
	"time"
)

// RunRecord is what each host that a run changes remembers about the run as a whole.
type RunRecord struct {
	// ID is the name of the run's first report, which its retries share. Retry is a retry's own name.
	ID    string `json:"id"`
	Retry string `json:"retry,omitempty"`
	// Time is when the run turned to its hosts, by the deployer's clock.
	Time time.Time `json:"time"`
	// Commit is that of the flake; empty without one, and with uncommitted changes.
	Commit string `json:"commit,omitempty"`
	// Selected has two short digests for each system and profile that the run selected: one of its name, and one of its store path.
	Selected string `json:"selected"`
	// More says that the selection was too long, so that every node counts as selected.
	More bool `json:"more,omitempty"`
}

const (
	nameDigestLength = 5
	pathDigestLength = 3
	entryLength      = nameDigestLength + pathDigestLength
	// mostSelected keeps the lines of a large fleet from pushing older ones out of a host's history.
	mostSelected = 128
)

func digest(text string, length int) string {
	sum := sha256.Sum256([]byte(text))
	return base64.RawURLEncoding.EncodeToString(sum[:])[:length]
}

func nameDigest(node, part string) string { return digest(node+" "+part, nameDigestLength) }

// Select adds a node's system or profile to the selection. Its store path is empty if it isn't known.
func (r *RunRecord) Select(node, part, path string) {
	if len(r.Selected) >= mostSelected*entryLength {
		r.More = true
		return
	}
	r.Selected += nameDigest(node, part) + digest(path, pathDigestLength)
}

// entries yields the digests of each name and its store path.
func (r RunRecord) entries(yield func(name, path string) bool) {
	for rest := r.Selected; len(rest) >= entryLength; rest = rest[entryLength:] {
		if !yield(rest[:nameDigestLength], rest[nameDigestLength:entryLength]) {
			return
		}
	}
}

// Selects reports whether the run selected a node's system or profile.
func (r RunRecord) Selects(node, part string) bool {
	wanted := nameDigest(node, part)
	for name := range r.entries {
		if name == wanted {
			return true
		}
	}
	return r.More
}

// SameRevision reports whether two runs deployed the same state of the flake. They did if they wanted the same for all that both
// selected, and have the same commit or, without two commits to compare, selected anything in common.
func (r RunRecord) SameRevision(other RunRecord) bool {
	theirs := maps.Collect(other.entries)
	unknown := digest("", pathDigestLength)
	shared := false
	for name, path := range r.entries {
		switch {
		case theirs[name] == "" || theirs[name] == unknown || path == unknown:
		case theirs[name] != path:
			return false
		default:
			shared = true
		}
	}
	if r.Commit != "" && other.Commit != "" {
		return r.Commit == other.Commit
	}
	return shared
}

// CleanCommit is the commit of a revision without uncommitted changes; empty for any other, and for nil.
func (r *Revision) CleanCommit() string {
	if r == nil || r.Dirty {
		return ""
	}
	return r.Commit
}

var runName = regexp.MustCompile(`^\d{8}T\d{6}[.-][0-9a-fZ-]{1,32}$`)

// IsRunName reports whether a text has the form of a run's name, or of the id of one node's deploy.
func IsRunName(text string) bool { return runName.MatchString(text) }

// WatchState says how far the watch after a deploy has got.
type WatchState string

const (
	WatchUnfinished WatchState = "unfinished"
	WatchPassed     WatchState = "passed"
	WatchFailed     WatchState = "failed"
)

// WatchRecord is what a host remembers about the watch after a deploy.
type WatchRecord struct {
	State WatchState `json:"state"`
	// NewSystem says that the deploy brought the system or package, so that a failure counts against that.
	NewSystem bool `json:"newSystem,omitempty"`
	// Excused are the units that had failed before the deploy, while the watch is unfinished.
	Excused []string `json:"excused,omitempty"`
	// Units and Checks are those that have failed.
	Units  []string `json:"units,omitempty"`
	Checks []string `json:"checks,omitempty"`
}
