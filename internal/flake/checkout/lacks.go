package checkout

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Lacks reports whether git shows that HEAD doesn't contain the commit of a deploy, also not under another hash.
func (c *Checkout) Lacks(ctx context.Context, deployed *host.Stamp) bool {
	ancestry := c.Ancestry(ctx, c.Complete(ctx, host.Revision{}), deployed)
	return ancestry == verdict.Lacks || ancestry == verdict.Behind
}
