package nixos

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// TestLoginAfterFailures is [System.TestLogin] for a host that may still turn us away for the logins that have failed before.
func (s *System) TestLoginAfterFailures(ctx context.Context) *cause.Failure {
	r := s.run(activate.Test, s.Record.Last())
	r.Old, r.Confirm = r.Running, leastLoginPatience // as if a guard were waiting for it
	return s.testLogin(ctx, r)
}
