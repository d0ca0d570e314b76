package deploy

import (
	"context"
	"path"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/storefiles"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
)

// This file finds out what a return to an earlier system does to data, for results and for status.

// downgradesOf compares the systems of some returns. It makes no new connection.
func (w *Worker) downgradesOf(ctx context.Context, returns job.Returns, asksHost bool) job.Downgrades {
	if w.tools.Nodes == nil || len(returns.Moves()) == 0 {
		return job.Downgrades{}
	}
	asksHost = asksHost && w.Session.Alive()
	services, err := w.readServices(ctx, job.SystemsOf(returns.Moves()), returns.Moves(), reading{limit: historyLimit, asksHost: asksHost, copied: true})
	switch {
	case err == nil:
		return returns.Downgrades(services)
	case asksHost || len(returns.Made) > 0:
		return job.Downgrades{Failure: err.Error()}
	}
	return job.Downgrades{}
}

// findDowngrades adds to the record of an ended deploy what its returns downgrade. A healthy deploy doesn't wait for its host to
// tell, and neither does one that has lost it.
func (w *Worker) findDowngrades(ctx context.Context) {
	v := w.Record.End().Verdict
	w.Record.Add(record.Downgrades(w.downgradesOf(ctx, w.Record.Outcome().Returns(), !v.Good() && v != verdict.Unknown)))
}

// keepUpgrade finds out whether a failed deploy can get its boot entry, if a reboot would downgrade a service. It makes that
// entry if "unless-upgraded" has kept the upgrade.
func (w *Worker) keepUpgrade(ctx context.Context) {
	outcome := w.Record.Outcome()
	if ctx.Err() != nil || outcome.EntryObstacle() != "" {
		return
	}
	if len(w.downgradesOf(ctx, job.Returns{ByReboot: outcome.Returns().ByReboot}, true).ByReboot) == 0 {
		return
	}
	obstacle := w.whyNeeded(ctx, w.Record.Plan().ToRun(), outcome.BrokenUnits())
	makesEntry := obstacle == "" && outcome.KeepsUpgrade()
	if makesEntry { // a step or a late crash may have locked us out since the last test login
		if failure := w.Login(ctx); failure != nil {
			obstacle, makesEntry = "the test login failed: "+failure.Text, false
		}
	}
	w.Record.Add(record.EntryChecked{Obstacle: obstacle})
	if makesEntry {
		w.system.KeepUpgrade(context.WithoutCancel(ctx))
	}
}

// whyNeeded says why a system with these broken units must not be the boot default; empty if it can do without them.
func (w *Worker) whyNeeded(ctx context.Context, toplevel string, broken []string) string {
	if len(broken) == 0 {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, historyLimit)
	defer cancel()
	place := storedSystem{toplevel, storefiles.There{Host: w.Session, Dir: path.Dir(toplevel)}, true}.nearest()
	_, system, err := danger.Read(ctx, place, place, w.loginMethod().User)
	if err != nil {
		return "the system's units could not be read: " + err.Error()
	}
	if needed := system.Needed(broken); len(needed) > 0 {
		return "the boot, the network or the login may need " + report.Some(needed)
	}
	return ""
}

// findDowngrades adds to a status what a reboot and the rollback that it offers would downgrade, and what the last rollback has.
func (w Visit) findDowngrades(ctx context.Context, s *report.Status) {
	h, plan := s.Host, w.Record.Plan()
	if s.Condition == report.Deploying {
		return
	}
	returns := job.ReturnsOf(h, plan.Assessment)
	if s.Condition != report.Broken {
		returns.ByRollback = nil
	}
	s.Notes = append(s.Notes, job.Downgraded(plan.Assessment)...)
	if len(plan.Assessment.Downgraded) == 0 && h.Unproven != nil && h.Running == h.Unproven.Before { // the deployer was gone when the timer rolled back
		returns.Made = job.MovesTo(h.Running, h.Unproven.Systems...)
	}
	found := w.downgradesOf(ctx, returns, true)
	if plan.Assessment.RebootHelps { // the default is a later system, so only the order of versions can show a downgrade
		found.ByReboot = slices.DeleteFunc(found.ByReboot, func(u upgrade.Upgrade) bool { return !u.Downgrade })
	}
	if len(found.Made) > 0 {
		s.Notes = append(s.Notes, "the rollback of the last deploy has downgraded "+upgrade.List(found.Made)+job.DataStays)
	}
	s.Notes = append(s.Notes, job.Downgrades{ByRollback: found.ByRollback, Failure: found.Failure}.Lines()...)
	if len(found.ByRollback) > 0 {
		s.Next += " " + advice.MindTheData
	}
	if len(found.ByReboot) == 0 {
		return
	}
	s.Find(report.Fine, "a reboot would downgrade "+upgrade.List(found.ByReboot))
	if !plan.Assessment.RebootHelps && s.Wanted == h.BaseOf(h.Running) && w.entryIsSafe(ctx, h) {
		c := advice.Case{Node: s.Node, Call: w.tools.Call}
		s.Commands = append(s.Commands, advice.MakeBootEntry(c, plan.Settings.RebootWhen())...)
	}
}

// entryIsSafe reports whether the running system of a failed deploy may become the boot default.
func (w Visit) entryIsSafe(ctx context.Context, h host.Host) bool {
	settings, a := w.Record.Plan().Settings, w.Record.Plan().Assessment
	needsTrial := settings.TrialMode() != nodemap.TrialNever && settings.RebootWhen() != nodemap.RebootNever
	if needsTrial || a.EntryObstacle != "" || w.whyNeeded(ctx, h.Running, a.BrokenUnits()) != "" {
		return false
	}
	move := job.Move{From: h.NextBoot(), To: h.BaseOf(h.Running), OnlyBoots: true}
	return !w.Record.MayNotBoot(w.inspect(ctx, []job.Move{move}, true, statusDangerLimit))
}
