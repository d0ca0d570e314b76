package host

import (
	"crypto/sha256"
	"encoding/base64"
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
	// By is empty in the records of earlier releases.
	By Deployer `json:"by,omitzero"`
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

// entries returns the digests of the store paths, by the digests of their names.
func (r RunRecord) entries() map[string]string {
	paths := map[string]string{}
	for rest := r.Selected; len(rest) >= entryLength; rest = rest[entryLength:] {
		paths[rest[:nameDigestLength]] = rest[nameDigestLength:entryLength]
	}
	return paths
}

// Selects reports whether the run selected a node's system or profile.
func (r RunRecord) Selects(node, part string) bool {
	return r.More || r.entries()[nameDigest(node, part)] != ""
}

// Wanted reports whether the run selected a node's system or profile, and had this store path for it. The digests are short, so
// one wrong path in 260,000 passes too.
func (r RunRecord) Wanted(node, part, path string) bool {
	return path != "" && r.entries()[nameDigest(node, part)] == digest(path, pathDigestLength)
}

// compare reports whether two runs wanted the same for anything that both selected, and whether they wanted different things.
func (r RunRecord) compare(other RunRecord) (agree, differ bool) {
	theirs := other.entries()
	unknown := digest("", pathDigestLength)
	for name, path := range r.entries() {
		if theirs[name] != "" && theirs[name] != unknown && path != unknown {
			agree = agree || theirs[name] == path
			differ = differ || theirs[name] != path
		}
	}
	return agree, differ
}

// Contradicts reports whether two runs have different commits, or wanted different systems for a node.
func (r RunRecord) Contradicts(other RunRecord) bool {
	_, differ := r.compare(other)
	return differ || (r.Commit != "" && other.Commit != "" && r.Commit != other.Commit)
}

// SameRevision reports whether two runs deployed the same state of the flake, as a commit or a common system shows.
func (r RunRecord) SameRevision(other RunRecord) bool {
	agree, _ := r.compare(other)
	return (agree || (r.Commit != "" && other.Commit != "")) && !r.Contradicts(other)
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
