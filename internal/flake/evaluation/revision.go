package evaluation

import (
	"cmp"
	"encoding/json"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Revision is the state of a flake in git, as Nix read it. Its commit is empty if Nix names none.
type Revision struct {
	host.Revision
	// Repository is its directory on this machine; empty for a remote flake and for one without git.
	Repository string
}

// readRevision reads the answer of `nix flake metadata --json`.
func readRevision(answer []byte) Revision {
	var doc struct {
		Revision, DirtyRevision string
		LastModified            int64
		Locked                  lockedRef
	}
	if json.Unmarshal(answer, &doc) != nil {
		return Revision{}
	}
	r := Revision{Revision: host.Revision{
		Commit: cmp.Or(doc.Revision, strings.TrimSuffix(doc.DirtyRevision, "-dirty")), Committed: time.Unix(doc.LastModified, 0).UTC(), Dirty: doc.Revision == "",
	}}
	if place, local := doc.Locked.local(); local && doc.Locked.Type == "git" {
		r.Repository = place
	}
	return r
}
