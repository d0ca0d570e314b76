package checkout

import (
	"context"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Subject returns the first line of a commit's message; empty if git doesn't have the commit.
func (c *Checkout) Subject(ctx context.Context, commit string) string {
	subject, _ := c.git(ctx, "log", "--no-show-signature", "-n", "1", "--format=%s", commit, "--")
	return subject
}

var hashPrefix = regexp.MustCompile(`^[0-9a-f]{7,64}$`)

// mostSubjects bounds the length of git's command line.
const mostSubjects = 1000

// Subjects is [Checkout.Subject] for many commits, in one call of git. It leaves out the commits that git doesn't have, and whatever is
// not a hash or its beginning.
func (c *Checkout) Subjects(ctx context.Context, commits []string) map[string]string {
	subjects := map[string]string{}
	commits = lists.Filter(lists.Distinct(commits), hashPrefix.MatchString)
	commits = commits[:min(len(commits), mostSubjects)]
	if len(commits) == 0 {
		return subjects
	}
	args := slices.Concat([]string{"log", "--no-show-signature", "--no-walk", "--ignore-missing", "--format=%H %s"}, commits, []string{"--"})
	log, _ := c.git(ctx, args...)
	for line := range strings.SplitSeq(log, "\n") {
		hash, subject, _ := strings.Cut(line, " ")
		for _, commit := range commits {
			if strings.HasPrefix(hash, commit) && subject != "" {
				subjects[commit] = subject
			}
		}
	}
	return subjects
}

// Recent returns the hashes of HEAD and its first parents, at most n in all.
func (c *Checkout) Recent(ctx context.Context, n int) []string {
	commits, _ := c.git(ctx, "rev-list", "--first-parent", "-n", strconv.Itoa(n), "HEAD", "--")
	return strings.Fields(commits)
}

// Place returns the top of the repository, the path from there to Dir, and whether the clone is shallow. The top is empty
// outside a repository.
func (c *Checkout) Place(ctx context.Context) (top, prefix string, shallow bool) {
	answer, err := c.git(ctx, "rev-parse", "--is-shallow-repository", "--show-toplevel", "--show-prefix")
	if err != nil {
		return "", "", false
	}
	isShallow, paths, _ := strings.Cut(answer, "\n")
	top, prefix, _ = strings.Cut(paths, "\n")
	return top, strings.TrimSuffix(prefix, "/"), isShallow == "true"
}

// Tracks reports whether git tracks a file that matches one of these patterns.
func (c *Checkout) Tracks(ctx context.Context, patterns ...string) bool {
	files, _ := c.git(ctx, append([]string{"ls-files", "--"}, patterns...)...) // if git fails, so does Nix's fetch
	return files != ""
}
