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
	// Ref is the commit, branch or tag that the flake's reference asks for; empty for the default branch.
	Ref string
}

// readRevision reads the answer of `nix flake metadata --json`.
func readRevision(answer []byte) Revision {
	var doc struct {
		Revision, DirtyRevision string
		LastModified            int64
		Locked, Resolved        lockedRef
	}
	if json.Unmarshal(answer, &doc) != nil {
		return Revision{}
	}
	r := Revision{Revision: host.Revision{
		Commit: cmp.Or(doc.Revision, strings.TrimSuffix(doc.DirtyRevision, "-dirty")), Committed: time.Unix(doc.LastModified, 0).UTC(), Dirty: doc.Revision == "",
	}}
	r.Ref = cmp.Or(doc.Resolved.Rev, doc.Resolved.Ref)
	if place, local := doc.Locked.local(); local && doc.Locked.Type == "git" {
		r.Repository = place
	}
	return r
}
