package nixos

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
)

func (g *Guard) Renew(ctx context.Context) error {
	state, err := g.tell(ctx, activate.Report)
	if state == activate.Over {
		state, err = g.giveAgain(ctx)
	}
	return g.followIfActed(ctx, state, err)
}
