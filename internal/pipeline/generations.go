package pipeline

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// Generations asks each host for the generations of its profiles.
func (p *Pipeline) Generations(ctx context.Context) []report.Profiles {
	return p.fleet.Generations(ctx, p.Nodes)
}
