package deploy

import (
	"context"
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// releaseRoots lets the host's garbage collector have what the deploy no longer needs. The run that makes a boot entry does
// that itself for the system, so a plain deploy that succeeds needs no exchange for it.
func (s *supply) releaseRoots(ctx context.Context) {
	p, end := s.Record.Plan(), s.Record.End()
	if s.tools.Copy != nil || !s.Session.Alive() {
		return
	}
	release := closure.Release{Job: closure.Job{Run: s.ID}, System: p.ToBoot(), Lock: s.ID, Full: s.Record.Outcome().Cause().Kind == cause.StoreFull || s.Record.Outcome().Cause().Kind == cause.NoInodes}
	order := s.ordered.Load()
	if order != nil {
		release.Job = *order
	}
	switch good := end.Verdict.Good(); {
	case order == nil && !p.Holds: // it has made no roots
		return
	case end.Verdict == verdict.Unknown || end.Verdict == verdict.WrongHost: // the host may still be changing, or is not ours
		return
	case good && !p.Goal.ChangesHosts(): // a later deploy uses what this one has pushed
		return
	case good && len(release.Job.Needs) == 0 && (p.Goal.Boots() || order == nil):
		return
	case good || s.Record.Steps().LeftOpen():
		// Status runs the checks of the steps, and people undo unfinished ones by hand.
		release.KeepFor = fmt.Sprint(p.Node.Name, p.Node.SelectedParts(), p.HasSteps())
	}
	if p.Nested {
		release.Lock = p.Host.Hold.Run
	}
	// A failure changes no verdict, and a later deploy tries again.
	_ = release.Run(context.WithoutCancel(ctx), s.Session)
}
