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
