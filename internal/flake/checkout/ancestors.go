package checkout

import (
	"context"
	"strconv"
	"strings"
)

// Ancestors returns up to n commits that a commit builds on, the nearest first. It doesn't follow merged branches.
func (c *Checkout) Ancestors(ctx context.Context, commit string, n int) []string {
	list, _ := c.git(ctx, "rev-list", "--first-parent", "--skip=1", "-n", strconv.Itoa(n), commit, "--")
	return strings.Fields(list)
}

// Descendants returns up to n commits that build on a commit, on any branch that the checkout knows.
func (c *Checkout) Descendants(ctx context.Context, commit string, n int) []string {
	list, _ := c.git(ctx, "rev-list", "--ancestry-path", "-n", strconv.Itoa(n), "--all", "^"+commit, "--")
	return strings.Fields(list)
}
