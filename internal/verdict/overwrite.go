package verdict

import (
	"cmp"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// Ancestry is what git says about another deploy's revision and ours.
type Ancestry int

const (
	// Untold means that git can't say, as in a shallow clone or without a checkout.
	Untold Ancestry = iota
	// Lacks means that our revision doesn't have the other commit.
	Lacks
	// Behind means the same, and that the remote's main branch has it.
	Behind
	// Merged means that it lacks the commit, but probably not its changes, as after a squash: our revision is on the remote's
	// main branch, and has a commit that the other deployer made after the deploy.
	Merged
	// Contains means that it has the commit, or the same changes after a rebase.
	Contains
	// Continues means that it also has a commit that the other deployer made after deploying uncommitted changes.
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
	// Ancestry is about the commit of their deploy, and Matches has the same for the matches in their records, by commit.
	Ancestry Ancestry
	Matches  map[string]Ancestry
	// ReachedMain is the date of our newest commit on the remote's main branch. It is zero without one, and for secrets,
	// which the main branch alone must not replace: that could bring back a leaked value.
	ReachedMain time.Time
	// Branch is the [host.Stamp.Branch] of our deploy.
	Branch string
}

// Undoes decides whether a deploy would undo somebody else's work, and says why. If it doesn't refuse, why is the
// doubt that remains; empty without one.
func Undoes(r Replacement) (refuse bool, why string) {
	if r.Theirs.System == r.Wanted {
		return false, ""
	}
	refuse, why = r.undoesDeploy()
	switch back := r.Theirs.RolledBack; {
	case refuse || back == nil || r.ours(back) || r.containsMatch(back):
		return refuse, why
	case r.Revision == nil:
		return false, noRevision
	case slices.Contains(back.Left, r.Wanted) && !back.LeftWorking: // else a revert of the bad commit may not change this host
		return true, "this deploy brings back the system that was rolled back"
	case back.Deployer == host.Deployer{} && r.Revision.Dirty: // it may have been this person, who is now trying a fix
		return false, dirtyIsNewer
	case !r.Revision.Committed.After(back.Time):
		return true, r.yours("is older than the rollback")
	}
	return false, cmp.Or(why, r.yours("is newer than the rollback"))
}

// UndoesOwnCommit reports whether a deployer replaces its own deploy of a newer commit, as when an old job runs again. That is allowed.
func UndoesOwnCommit(r Replacement) bool {
	theirs := r.Theirs.Deployed
	if theirs == nil || theirs.Revision == nil || r.Revision == nil || !r.ours(theirs) {
		return false
	}
	return r.Ancestry < Contains && r.Revision.Committed.Before(theirs.Revision.Committed)
}

// ComesLater reports whether our revision descends from that of their deploy, or is a newer one of the main branch.
func (r Replacement) ComesLater() bool {
	theirs, isMain := r.Theirs.Deployed, r.Branch == host.MainBranch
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

const (
	noRevision   = "this deploy has no revision to compare"
	dirtyIsNewer = "your uncommitted changes count as newer"
)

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
		return false, dirtyIsNewer
	case theirs == nil:
		return true, r.yours("is older")
	case theirs.Revision == nil:
		return false, "that deploy has no revision to compare"
	// An old job may match too, if a later change was reverted. That must not let in the job which made the change.
	case r.containsMatch(theirs) && !r.Revision.Committed.Before(theirs.Revision.Committed):
		return false, ""
	}

	byDate := r.Ancestry == Untold && r.Revision.Commit != theirs.Revision.Commit
	switch {
	case r.Ancestry == Contains && !theirs.Revision.Dirty:
		return false, ""
	case r.Ancestry == Merged || r.mainHasMovedSince(theirs):
		return false, replacesWork(theirs) + "the main branch has moved on since"
	case r.Ancestry == Lacks || r.Ancestry == Behind:
		return true, r.yours("does not contain that commit")
	// Not the time of the deploy: the next commit is often made while a pipeline still deploys the last one.
	case byDate && !r.Revision.Committed.After(theirs.Revision.Committed):
		return true, r.yours("is not newer")
	case theirs.Revision.Dirty:
	case byDate && !r.follows(theirs):
		return false, replacesWork(theirs) + "your commit is newer"
	default:
		return false, ""
	}

	// Nobody can prove where uncommitted changes went.
	later := (r.Ancestry == Untold || theirs.Author == "") && r.Revision.Committed.After(theirs.Time)
	if r.isSamePerson(theirs) || later || r.Ancestry == Continues {
		return false, "those changes are undone unless your flake has them"
	}
	return true, r.yours("may lack those changes")
}

// mainHasMovedSince reports whether we have a commit that reached the main branch after their deploy. That doesn't count
// if we are merely out of date: the branch has their commit, or a later commit than ours has found their system in place.
func (r Replacement) mainHasMovedSince(theirs *host.Stamp) bool {
	isNewer := func(match host.Revision) bool { return match.Committed.After(r.ReachedMain) }
	isOutdated := r.Ancestry == Behind || slices.ContainsFunc(theirs.Matches, isNewer)
	return r.Ancestry != Untold && r.ReachedMain.After(theirs.Time) && !isOutdated
}

// follows reports whether a newer commit can be assumed to contain theirs, as with each run of a pipeline.
func (r Replacement) follows(theirs *host.Stamp) bool {
	switch theirs.Branch {
	case host.MainBranch:
		return true
	case host.NoBranch: // a pipeline for tags, unless somebody else has deployed a hotfix by its commit or from a saved plan
		return r.Branch == host.NoBranch && r.isSamePerson(theirs)
	}
	return theirs.Branch != "" && theirs.Branch == r.Branch
}

// isSamePerson ignores the machine, which changes with each job of a pipeline.
func (r Replacement) isSamePerson(theirs *host.Stamp) bool {
	return theirs.User == r.We.User && theirs.Author == r.We.Author
}

// replacesWork is continued by the reason why that is allowed.
func replacesWork(theirs *host.Stamp) string {
	return "this deploy replaces the work of " + theirs.Person() + " unless it was merged, because "
}

// containsMatch reports whether our revision has one of the commits that were added to a record.
func (r Replacement) containsMatch(s *host.Stamp) bool {
	return r.Revision != nil && slices.ContainsFunc(s.Matches, func(match host.Revision) bool {
		if r.Matches[match.Commit] == Untold {
			return r.Revision.Commit == match.Commit || r.Revision.Committed.After(match.Committed)
		}
		return r.Matches[match.Commit] == Contains
	})
}

// UndoesDeploy reports whether [Undoes] refuses because of their deploy, and not only because of a rollback.
func UndoesDeploy(r Replacement) bool {
	refuse, _ := r.undoesDeploy()
	return refuse
}

// MatchesDeploy reports whether our revision, which has found its own work in place, is to be added to the record of their
// deploy. It is if that record would refuse anybody's next commit on top of ours, or warn a shallow clone of it, unless
// ours is merely out of date.
func MatchesDeploy(r Replacement) bool {
	theirs := r.Theirs.Deployed
	if theirs == nil || theirs.Revision == nil || r.Revision.CleanCommit() == "" || r.containsMatch(theirs) {
		return false
	}
	isCurrent := r.Ancestry == Contains || r.Ancestry == Untold && !r.Revision.Committed.Before(theirs.Revision.Committed)
	if isCurrent && r.Branch == host.MainBranch && theirs.Branch != host.MainBranch {
		return true
	}
	return r.Ancestry == Lacks || r.Ancestry == Merged || (r.Ancestry == Contains && theirs.Revision.Dirty)
}

// MatchesRollback is the same for the record of a rollback. A newer commit that builds the restored system has reverted the change.
func MatchesRollback(r Replacement) bool {
	back := r.Theirs.RolledBack
	return back != nil && r.Revision.CleanCommit() != "" && !r.Revision.Committed.Before(back.Time) && !r.containsMatch(back)
}

// ours reports whether this deployer left the stamp. Authors tell people apart who share an account.
// A disposable runner may follow its namesakes, as with an amended branch, but not undo their newer commits or their rollbacks.
func (r Replacement) ours(s *host.Stamp) bool {
	if r.We.Disposable && r.Revision != nil && (s.Revision == nil || r.Revision.Committed.Before(s.Revision.Committed)) {
		return false
	}
	return s.User == r.We.User && s.Machine == r.We.Machine && (s.Author == r.We.Author || s.Author == "" || r.We.Author == "")
}

func (r Replacement) yours(what string) string {
	return "your revision " + r.Revision.String() + " " + what
}
