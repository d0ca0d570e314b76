package nixos

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/activate/trial"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/boot"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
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

// trialBoot describes the trial of a system. Without one, the boot starts with the fallbacks.
func (s *System) trialBoot(toplevel string) trial.Boot {
	p := s.Record.Plan()
	return trial.Boot{
		ID: s.ID, Toplevel: toplevel, Fallback: p.Trial.Fallback.System, LastResort: p.Trial.LastResort.System,
		Timer: p.Trial.Timer, NoCheck: p.NoCheck,
	}
}

// prepareTrial stages the new system, installs its boot loader, and sets up the fallbacks. It reports whether the host may reboot.
func (s *System) prepareTrial(ctx context.Context) bool {
	p := s.Record.Plan()
	s.Log.Meter(report.Reboot, "preparing the trial boot")
	if p.OldTrial == boot.OnLastResort && !s.installLoader(ctx) { // staging removes the entries that the host depends on
		return false
	}
	boot := s.trialBoot(p.ToBoot())
	err := s.Session.Retry(ctx, func() error { return trial.Stage(ctx, s.Session.Remote, boot, p.Limits.Finalize) })
	ready := err == nil && s.installLoader(ctx)
	if ready && boot.LastResort != "" {
		err = s.Session.Retry(ctx, func() error { return trial.StageFallbacks(ctx, s.Session.Remote, boot, p.Limits.Finalize) })
	}
	if ready && err == nil {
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

// installLoader installs the new system's boot loader, so that the trial tests that too.
func (s *System) installLoader(ctx context.Context) bool {
	p := s.Record.Plan()
	if p.Trial.Fallback.System != p.Host.Profile {
		s.Log.Line(report.Reboot, "the default entry is not known to boot, so the host falls back to "+p.Trial.Fallback.Name())
	}
	if p.Trial.NewLoader {
		s.Log.Line(report.Reboot, "installing the new boot loader first; a trial boot can't undo a broken one")
	}
	return s.Record.Add(record.FallbackSet{Run: s.setDefault(ctx, p.Trial.Fallback)})
}

// setDefault makes a fallback the default entry of the new system's boot loader.
func (s *System) setDefault(ctx context.Context, f boot.Fallback) record.Run {
	r := s.run(activate.Boot, s.Record.Last())
	r.ID, r.Toplevel, r.Base, r.Generation, r.InstallerOf = NewID(), f.System, f.System, f.Generation, s.Record.Plan().ToBoot()
	r.Stamp, r.NoCheck = "", true // that system keeps the record of the deploy that brought it
	r.Change, r.NewGeneration = "", f.Generation == 0
	if f.System != s.Record.Last().Profile || r.NewGeneration {
		r.Change = s.change(host.ForFallback, f.System)
	}
	return s.install(ctx, r)
}

// trialLine says what a host does if we never log in. A deployer that is killed can't say that later.
func (s *System) trialLine() string {
	t := s.Record.Plan().Trial
	line := fmt.Sprintf("trial boot: without a login in %v, the host returns to %s", t.Timer, t.Fallback.Name())
	if t.Timer == 0 {
		line = "trial boot: if the new system fails, a power cycle starts " + t.Fallback.Name()
	}
	if t.LastResort.System != "" {
		line += ", and if that fails too, " + t.LastResort.Name() + " follows"
	}
	return line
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

// AbandonTrial reboots a host whose trial boot has failed after our login, so that it starts its fallback.
func (s *System) AbandonTrial(ctx context.Context) {
	p, because, now := s.Record.Plan(), *s.Record.End(), s.Record.Last()
	before, fallback := s.Record.System().BeforeReboot(), p.Trial.Fallback.System
	patient := context.WithoutCancel(ctx) // people press Ctrl-C when a login hangs
	staged, err := s.restageFallbacks(patient)
	request := activate.RebootRequest(activate.Run{Toplevel: fallback, Old: fallback}, activate.BootBaseline(before), staged)
	failure := s.Fail(patient, err)
	if failure == nil {
		failure = s.Fail(patient, s.Session.Run(patient, request))
	}
	if err != nil || (failure != nil && failure.Exited) {
		s.Record.Add(record.TrialAbandoned{Because: because, Refused: failure})
		return
	}
	r := reboot{request: request, from: now, baseline: before, limit: time.Duration(len(p.Trial.Systems())) * p.Limits.Reboot, into: p.Trial.Systems()}
	if s.Record.Outcome().SecretsLockedOut() {
		r.withheld = errors.New("they may be what blocked the login, so deploy-ssh did not place them again")
	}
	back, down, unplaced := s.awaitBoot(ctx, r)
	if down.Failure != nil {
		s.Record.Add(record.TrialAbandoned{Because: because, Failure: down.Failure})
		return
	}
	s.Record.Add(record.Booted{Baseline: before, Host: back})
	s.endFailedTrial(ctx, back, record.TrialFailed{Because: &because}, unplaced)
}

// restageFallbacks writes the fallbacks' entries again, which our claim has removed. It reports whether the reboot must arm them.
func (s *System) restageFallbacks(ctx context.Context) (staged bool, err error) {
	boot, limit := s.trialBoot(""), s.Record.Plan().Limits.Finalize
	if boot.LastResort == "" || !s.Record.System().HasClaimedTrial() {
		return false, nil
	}
	return true, s.Session.Retry(ctx, func() error {
		if err := trial.Stage(ctx, s.Session.Remote, boot, limit); err != nil {
			return err
		}
		return trial.StageFallbacks(ctx, s.Session.Remote, boot, limit)
	})
}

// endFailedTrial brings a host that is back on a fallback into service again.
func (s *System) endFailedTrial(ctx context.Context, now host.Host, failed record.TrialFailed, unplaced error) {
	t := s.Record.Plan().Trial
	failed.Boot = trial.Postmortem(ctx, s.Session.Remote, s.ID)
	reached := t.Reached(now.Booted)
	if reached == t.Fallback || s.keepLastResort(ctx) {
		s.clearTrial(ctx)
	}
	if t.LastResort.System != "" {
		if cleared, failure := s.Look(ctx); failure == nil {
			s.Record.Add(record.TrialRemoved{Host: cleared})
		}
	}
	s.restartWithSecrets(ctx, now.Running == reached.System, unplaced)
	failed.Unplaced = s.Fail(ctx, unplaced)
	s.Record.Add(failed)
	s.endReboot(ctx, true)
}

// keepLastResort makes the last resort the default, because the first fallback has failed to boot. It reports whether that has
// worked. Until it has, the trial's entries must stay, since they start the last resort as well.
func (s *System) keepLastResort(ctx context.Context) bool {
	set := record.LastResortSet{Run: s.setDefault(context.WithoutCancel(ctx), s.Record.Plan().Trial.LastResort)}
	succeeded := set.Succeeded(s.Record)
	s.Record.Add(set)
	return succeeded
}
