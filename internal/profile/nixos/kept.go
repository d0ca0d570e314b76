package nixos

import (
	"context"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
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

// KeepUpgrade makes the boot entry of a system that has failed and stays, as a phase of its own. The host remembers the failure.
func (s *System) KeepUpgrade(ctx context.Context) {
	p, began := s.Record.Plan(), time.Now()
	change := p.SystemChange(s.ID)
	change.Watch = s.Record.Outcome().FailedWatch()
	r := s.run(activate.Boot, s.Record.Last())
	r.ID = NewID() // the unit that has waited to make the entry of a good deploy may still be ending
	r.Change = change.JSON()

	failed := host.Change{Deploy: s.ID, System: p.ToBoot(), Purpose: host.ForWatch, Run: p.RunRecord, Watch: change.Watch}
	s.Log.Begins(report.Finalize, "")
	s.Record.Add(record.Began{Phase: job.Phase{Name: report.Finalize}})
	s.Record.Add(record.UpgradeKept{Run: s.install(ctx, r)})
	err := s.Session.Retry(ctx, func() error { return activate.RecordKept(ctx, s.Session.Remote, failed.JSON()) })
	s.Note("the host could not record this failure, so a later rollback may return to this system", err)
	s.EndPhase(s.Ended(began))
	s.Flush()
}
