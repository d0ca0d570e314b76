package nixos

import (
	"cmp"
	"context"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// RecordKept adds a [host.ChangeKeeps] line to the host's history.
func (s *System) RecordKept(ctx context.Context, purpose host.ChangePurpose) {
	change := s.change(purpose, s.Record.Plan().ToBoot())
	err := s.Session.Retry(ctx, func() error { return activate.RecordKept(ctx, s.Session.Remote, change) })
	s.Note("the host could not add this run to its history, so give the next rollback its target with --to", err)
}

// ForgetLockOut removes the record of a deploy that the rollback timer has undone, so that later runs don't report it again.
func (s *System) ForgetLockOut(ctx context.Context, id string) {
	_ = activate.ForgetLockOut(ctx, s.Session.Remote, id) // otherwise the next deploy repeats the note, and tries again
}

// KeepUpgrade makes the boot entry of a system that stays although its deploy has failed or was interrupted, as a phase of its
// own. The host remembers a failure.
func (s *System) KeepUpgrade(ctx context.Context) {
	p, began := s.Record.Plan(), time.Now()
	change, failure := p.SystemChange(s.ID), s.Record.Outcome().FailedWatch()
	change.Watch = cmp.Or(failure, change.Watch)
	r := s.lateEntry()
	r.Change = change.JSON()

	s.Log.Begins(report.Finalize, "")
	s.Record.Add(record.Began{Phase: job.Phase{Name: report.Finalize}})
	s.Record.Add(record.UpgradeKept{Run: s.install(ctx, r)})
	if failure != nil {
		failed := host.Change{Deploy: s.ID, System: p.ToBoot(), Purpose: host.ForWatch, Run: p.RunRecord, Watch: failure}
		err := s.Session.Retry(ctx, func() error { return activate.RecordKept(ctx, s.Session.Remote, failed.JSON()) })
		s.Note("the host could not record this failure, so a later rollback may return to this system", err)
	}
	s.EndPhase(s.Ended(began))
	s.Flush()
}

// LeaveUpgrade asks the host to keep the system that it is activating, and to make its boot entry, without a test login.
func (s *System) LeaveUpgrade(ctx context.Context) error {
	p := s.Record.Plan()
	test := s.run(activate.Test, p.Host)
	test.User, _ = s.Session.Login()
	test.Settle = p.Settings.SettleTime()
	test.FreshBaseline = !verdict.Unproven(p.Host)
	return activate.LeaveUpgrade(ctx, s.Session.Remote, test, s.lateEntry())
}

// lateEntry is the run that makes the boot entry of an upgrade after the phases have ended.
func (s *System) lateEntry() activate.Run {
	r := s.run(activate.Boot, s.Record.Last())
	r.ID = NewID() // the unit that has waited to make the entry of a good deploy may still be ending
	r.Running, r.Settles = s.Record.Plan().ToRun(), ""
	return r
}
