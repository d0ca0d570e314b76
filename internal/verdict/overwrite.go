package verdict

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Ancestry is what git says about another deploy's revision and ours.
type Ancestry int

const (
	// Untold means that git can't say, as in a shallow clone or without a checkout.
	Untold Ancestry = iota
	// Lacks means that our revision doesn't have the other commit.
	Lacks
	// Contains means that it has the commit, or the same changes after a rebase.
	Contains
	// Continues means that it also has a commit that the other deployer made after the deploy.
	Continues
)

// Replacement is a deploy that would replace one of a host's systems.
type Replacement struct {
	// Theirs is where that system came from. InStore says that the deployer's store has it.
	Theirs  host.Origin
	InStore bool
	// We deploy the system Wanted from Revision, which is nil without git and for a store path.
	We       host.Deployer
	Wanted   string
	Revision *host.Revision
	Ancestry Ancestry
}

// Undoes decides whether a deploy would undo somebody else's work, and says why. If it doesn't refuse, why is the
// doubt that remains; empty without one.
func Undoes(r Replacement) (refuse bool, why string) {
	if r.Theirs.System == r.Wanted {
		return false, ""
	}
	refuse, why = r.undoesDeploy()
	switch back := r.Theirs.RolledBack; {
	case refuse || back == nil || r.ours(back):
		return refuse, why
	case r.Revision == nil:
		return false, noRevision
	case slices.Contains(back.Left, r.Wanted):
		return true, "this deploy brings back the system that was rolled back"
	case !r.Revision.Committed.After(back.Time):
		return true, r.yours("is older than the rollback")
	}
	return false, r.yours("is newer than the rollback")
}

const noRevision = "this deploy has no revision to compare"

func (r Replacement) undoesDeploy() (refuse bool, why string) {
	theirs, foreign := r.Theirs.Deployed, r.Theirs.Foreign
	switch {
	case theirs == nil && (foreign == nil || r.InStore), theirs != nil && r.ours(theirs):
		return false, ""
	case r.Revision == nil:
		return false, noRevision
	case theirs == nil && r.Revision.Committed.After(*foreign):
		return false, r.yours("is newer")
	case theirs == nil && r.Revision.Dirty: // committing the same files would make them newer
		return false, "your uncommitted changes count as newer"
	case theirs == nil:
		return true, r.yours("is older")
	case theirs.Revision == nil:
		return false, "that deploy has no revision to compare"
	}

	byDate := r.Ancestry == Untold && r.Revision.Commit != theirs.Revision.Commit
	switch {
	case r.Ancestry == Lacks:
		return true, r.yours("does not contain that commit")
	// Not the time of the deploy: the next commit is often made while a pipeline still deploys the last one.
	case byDate && !r.Revision.Committed.After(theirs.Revision.Committed):
		return true, r.yours("is not newer")
	case !theirs.Revision.Dirty:
		return false, ""
	}

	// Nobody can prove where uncommitted changes went.
	samePerson := theirs.User == r.We.User && theirs.Author == r.We.Author
	later := (r.Ancestry == Untold || theirs.Author == "") && r.Revision.Committed.After(theirs.Time)
	if samePerson || later || r.Ancestry == Continues {
		return false, "those changes are undone unless your flake has them"
	}
	return true, r.yours("contains no later commit by them")
}

// ours reports whether this deployer left the stamp. Authors tell people apart who share an account.
func (r Replacement) ours(s *host.Stamp) bool {
	return s.User == r.We.User && s.Machine == r.We.Machine && (s.Author == r.We.Author || s.Author == "" || r.We.Author == "")
}

func (r Replacement) yours(what string) string {
	return "your revision " + r.Revision.String() + " " + what
}
