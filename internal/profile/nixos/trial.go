package nixos

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/trial"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// ClearOldTrial removes what the trial boot of a deploy that was cut off has left, and stops its timer.
func (s *System) ClearOldTrial(ctx context.Context) {
	if !s.Interrupted(ctx) {
		err := s.Session.Retry(ctx, func() error { return trial.Clear(ctx, s.Session.Remote, false) })
		s.Record.Add(record.TrialCleared{Failure: s.Fail(ctx, err)})
	}
}

// clearTrial removes the files of this deploy's trial boot. An interrupt doesn't stop it.
func (s *System) clearTrial(ctx context.Context) {
	ctx = context.WithoutCancel(ctx)
	err := s.Session.Retry(ctx, func() error { return trial.Clear(ctx, s.Session.Remote, true) })
	s.Note("files of the trial boot may be left in /boot until the next deploy", err)
}

// prepareTrial stages the new system, and makes sure that the default entry is one that boots. It reports whether the host may reboot.
func (s *System) prepareTrial(ctx context.Context) bool {
	p := s.Record.Plan()
	s.Log.Meter(report.Reboot, "preparing the trial boot")
	boot := trial.Boot{ID: s.ID, Toplevel: p.ToBoot(), Fallback: p.Trial.Fallback, Timer: p.Trial.Timer, NoCheck: p.NoCheck}
	err := s.Session.Retry(ctx, func() error { return trial.Stage(ctx, s.Session.Remote, boot, p.Limits.Finalize) })
	ready := err == nil && (!p.Trial.SetsDefault || s.setFallback(ctx))
	if ready {
		err = ctx.Err()
	}
	if err != nil {
		s.Record.Add(record.TrialUnprepared{Failure: s.Fail(ctx, err)})
	}
	if !ready || err != nil {
		s.clearTrial(ctx)
		return false
	}
	return true
}

// setFallback makes the system that the host has booted its default again.
func (s *System) setFallback(ctx context.Context) bool {
	t := s.Record.Plan().Trial
	s.Log.Line(report.Reboot, "the default entry is not known to boot, so the host falls back to "+t.FallbackName())
	r := s.run(activate.Boot, s.Record.Last())
	r.ID, r.Toplevel, r.Base, r.Generation = NewID(), t.Fallback, t.Fallback, t.Generation
	r.Stamp, r.NoCheck = "", true // that system keeps the record of the deploy that brought it
	r.Change = s.change(host.ForFallback, t.Fallback)
	return s.Record.Add(record.FallbackSet{Run: s.supervise(ctx, r)})
}

// trialLine says what a host does if we never log in. A deployer that is killed can't say that later.
func (s *System) trialLine() string {
	t := s.Record.Plan().Trial
	if t.Timer == 0 {
		return "trial boot: if the new system fails, a power cycle starts " + t.FallbackName()
	}
	return fmt.Sprintf("trial boot: without a login in %v, the host returns to %s", t.Timer, t.FallbackName())
}

// testLoginTime is what the timer of a trial boot allows for the secrets and the test login, beside the boot itself.
const testLoginTime = 3 * time.Minute

// claimTrial ends the timer of a host that has finished its trial boot, if people can still log in. It reports whether the
// deploy goes on.
func (s *System) claimTrial(ctx context.Context) bool {
	if !s.Record.Add(record.LoggedIn{After: "the trial boot", Failure: s.Login(ctx)}) {
		return false
	}
	err := s.Session.Retry(ctx, func() error { return trial.Claim(ctx, s.Session.Remote) })
	if !s.Record.Add(record.TrialClaimed{Failure: s.Fail(ctx, err)}) {
		return false
	}
	s.clearTrial(ctx)
	return true
}

// AbandonTrial reboots a host whose trial boot has failed after our login, so that it starts its default entry.
func (s *System) AbandonTrial(ctx context.Context) {
	p, because, now := s.Record.Plan(), *s.Record.End(), s.Record.Last()
	before := s.Record.System().BeforeReboot()
	request := activate.RebootRequest(activate.Run{Toplevel: p.Trial.Fallback, Old: p.Trial.Fallback}, activate.BootBaseline(before), "")
	patient := context.WithoutCancel(ctx) // people press Ctrl-C when a login hangs
	if failure := s.Fail(patient, s.Session.Run(patient, request)); failure != nil && failure.Exited {
		s.Record.Add(record.TrialAbandoned{Because: because, Refused: failure})
		return
	}
	r := reboot{request: request, from: now, limit: p.Limits.Reboot, into: []string{p.Trial.Fallback}}
	if s.Record.Outcome().SecretsLockedOut() {
		r.withheld = errors.New("they may be what blocked the login, so deploy-ssh did not place them again")
	}
	back, down, unplaced := s.awaitBoot(ctx, r)
	if down.Failure != nil {
		s.Record.Add(record.TrialAbandoned{Because: because, Failure: down.Failure})
		return
	}
	s.Record.Add(record.Booted{Before: before, Host: back})
	s.endFailedTrial(ctx, back, record.TrialFailed{Because: &because}, unplaced)
}

// endFailedTrial brings a host that is back on its old system into service again.
func (s *System) endFailedTrial(ctx context.Context, now host.Host, failed record.TrialFailed, unplaced error) {
	p := s.Record.Plan()
	s.clearTrial(ctx)
	if s.Record.Secrets().Placed() && unplaced == nil && now.Running == p.Trial.Fallback {
		s.Secrets.Restart(ctx) // units that have failed without their secrets
	}
	failed.Unplaced = s.Fail(ctx, unplaced)
	s.Record.Add(failed)
	s.Note("the next deploy will check this boot again", s.Session.Retry(ctx, func() error { return activate.Rebooted(ctx, s.Session.Remote) }))
	if !p.PlacesSecrets() && p.Node.LosesSecrets() {
		s.Record.Add(record.LostByReboot)
	}
}
