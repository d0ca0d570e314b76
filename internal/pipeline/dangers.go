package pipeline

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
)

// OfferShellWith sets to whom [Pipeline.Deploy] offers its connection to a host that accepts no new login.
func (p *Pipeline) OfferShellWith(offer func(context.Context, deploy.LockOut)) {
	p.fleet.OfferShell = offer
}
