package checkout

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// searchedCommits is how far back we look for a later commit by another deployer.
const searchedCommits = 5000

// Ancestry says whether our revision contains that of a stamp. Of the stamp, git gets only a hash.
func (c *Checkout) Ancestry(ctx context.Context, ours *host.Revision, theirs *host.Stamp) verdict.Ancestry {
	if !c.canCompare(ours, theirs) {
		return verdict.Untold
	}
	commit := theirs.Revision.Commit
	ancestry := c.compare(ctx, ours.Commit, commit)
	switch {
	case ancestry == verdict.Contains && theirs.Revision.Dirty && c.hasLaterCommit(ctx, commit+".."+ours.Commit, theirs):
		return verdict.Continues
	case ancestry != verdict.Lacks:
		return ancestry
	case c.isOnMain(ctx, commit):
		return verdict.Behind
	case c.isOnMain(ctx, ours.Commit) && c.hasLaterCommit(ctx, ours.Commit, theirs):
		return verdict.Merged
	}
	return verdict.Lacks
}

func (c *Checkout) canCompare(ours *host.Revision, theirs *host.Stamp) bool {
	return theirs != nil && theirs.Revision.Valid() && ours.Valid() && c.Dir != ""
}

// compare returns Contains, Lacks or Untold for two commits.
func (c *Checkout) compare(ctx context.Context, ours, theirs string) verdict.Ancestry {
	if ours == theirs {
		return verdict.Contains
	}
	missing, err := c.git(ctx, "rev-list", "-n", "1", "--right-only", "--cherry-pick", ours+"..."+theirs, "--")
	if err == nil && missing == "" {
		return verdict.Contains
	}
	if !c.hasHistory(ctx, ours) {
		return verdict.Untold
	}
	var failed *child.Error
	if err == nil || (errors.As(c.find(ctx, theirs), &failed) && failed.ExitCode == 1) {
		return verdict.Lacks
	}
	return verdict.Untold
}

// hasHistory reports whether the repository has a commit with all its ancestors.
func (c *Checkout) hasHistory(ctx context.Context, commit string) bool {
	shallow, _ := c.git(ctx, "rev-parse", "--is-shallow-repository")
	return shallow == "false" && c.find(ctx, commit) == nil
}

// hasLaterCommit reports whether a range has a commit by the author of a deploy that was committed after it.
func (c *Checkout) hasLaterCommit(ctx context.Context, commits string, theirs *host.Stamp) bool {
	if theirs.Author == "" {
		return false
	}
	log, _ := c.git(ctx, "rev-list", "-n", strconv.Itoa(searchedCommits), "--format=%ct %an", commits, "--")
	for line := range strings.Lines(log) {
		date, author, _ := strings.Cut(line, " ")
		if at, err := strconv.ParseInt(date, 10, 64); err == nil && at >= theirs.Time.Unix() && host.PlainName(author) == theirs.Author {
			return true
		}
	}
	return false
}

// CanPull reports whether git pull can bring the work of a deploy that our revision lacks. It doesn't contact the remote.
// With mainWins, any later commit of the main branch will do.
func (c *Checkout) CanPull(ctx context.Context, ours *host.Revision, theirs *host.Stamp, mainWins bool) bool {
	if !c.canCompare(ours, theirs) {
		return false
	}
	upstream := c.commitOf(ctx, "@{upstream}")
	if upstream == "" || c.commitOf(ctx, "HEAD") != ours.Commit {
		return false
	}
	pulled := &host.Revision{Commit: upstream}
	ancestry := c.Ancestry(ctx, pulled, theirs)
	hasTheirWork := ancestry == verdict.Merged || ancestry == verdict.Continues || (ancestry == verdict.Contains && !theirs.Revision.Dirty)
	if hasTheirWork || (mainWins && c.ReachedMain(ctx, pulled).After(theirs.Time)) {
		return c.compare(ctx, ours.Commit, upstream) != verdict.Contains
	}
	return c.isOnMain(ctx, upstream) && c.lastFetch(ctx).Before(theirs.Time)
}

// lastFetch is zero if it is unknown. A clone writes packed-refs, and each later fetch writes FETCH_HEAD.
func (c *Checkout) lastFetch(ctx context.Context) time.Time {
	files, _ := c.git(ctx, "rev-parse", "--path-format=absolute", "--git-path", "FETCH_HEAD", "--git-path", "packed-refs")
	for file := range strings.SplitSeq(files, "\n") {
		if info, err := os.Stat(file); err == nil {
			return info.ModTime()
		}
	}
	return time.Time{}
}
