package checkout

import (
	"context"
	"strconv"
	"strings"
)

// Subject returns the first line of a commit's message; empty if git doesn't have the commit.
func (c *Checkout) Subject(ctx context.Context, commit string) string {
	subject, _ := c.git(ctx, "log", "--no-show-signature", "-n", "1", "--format=%s", commit, "--")
	return subject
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
