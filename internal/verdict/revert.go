package verdict

import "github.com/deploy-ssh/deploy-ssh/internal/host"

// Succeeds reports whether our revision comes after the system that it replaces, so that whatever it takes back is meant: it
// descends from that system's commit, or is a newer one of the main branch. Both the revision and the system's origin must be known.
func Succeeds(r Replacement) bool {
	theirs := r.Theirs.Deployed
	isMain := r.Branch == host.MainBranch
	switch {
	case theirs == nil:
		return isMain && r.Revision.Committed.After(*r.Theirs.Foreign)
	case theirs.Revision == nil:
		return isMain && r.Revision.Committed.After(theirs.Time)
	case r.Ancestry >= Merged || r.Revision.Commit == theirs.Revision.Commit:
		return true
	}
	continuesBranch := r.Ancestry == Untold && r.Branch != "" && r.Branch == theirs.Branch // as in a shallow clone
	isNewer := r.Ancestry != Behind && r.Revision.Committed.After(theirs.Revision.Committed)
	return isNewer && (isMain || continuesBranch || r.containsMatch(theirs))
}
