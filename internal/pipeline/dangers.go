package pipeline

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
)

// ConfirmDangersWith sets whom [Pipeline.Deploy] asks before it changes a host despite a boot or data danger. With nil it doesn't ask.
func (p *Pipeline) ConfirmDangersWith(confirm func(ctx context.Context, node string, dangers []danger.Danger) bool) {
	p.fleet.ConfirmDangers = confirm
}

// OfferShellWith sets to whom [Pipeline.Deploy] offers its connection to a host that accepts no new login.
func (p *Pipeline) OfferShellWith(offer func(context.Context, deploy.LockOut)) {
	p.fleet.OfferShell = offer
}
