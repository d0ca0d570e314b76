package nixos

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/local"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// activate switches a host that was last seen so to the wanted system, and makes sure that it still lets people in.
func (s *System) activate(ctx context.Context, from host.Host, id string) {
	p := s.Record.Plan()
	r := s.run(activate.Test, from)
	r.ID, r.Generation = id, p.Destination.Generation
	r.FreshBaseline, r.Settle, r.Limit = !verdict.Unproven(from), p.Settings.SettleTime(), p.SwitchLimit()
	r.Failing, r.Inherited = from.Failing(), p.Inherited(from)
	r.Copies = s.Record.Moves().Unclaimed()
	r.Blameless = from.Units.Blameless()
	if old := p.Refuge(from); old != "" && !p.Here {
		s.guard(&r, old)
	} else {
		r.Old = old
	}
	r.Watched = s.Watch(ctx, r.Toplevel, from.Running, r.Old)
	if s.KeepsUpgrade && r.Old == from.Running {
		r.Keeps = new(s.lateEntry())
	}
	if other := from.ActiveRun(host.Activating, r.Toplevel); other != nil && !p.Lock.StopsSwitch {
		// Somebody else's deploy of the same system: its result is as good as ours.
		r.ID, r.Attach, r.Confirm = other.ID, true, 0
		if !s.settleSteps(ctx) {
			return
		}
	}
	// The run of our boot entry has our own id, so it can't accept another deploy's activation.
	e := record.Activated{From: from, ID: r.ID, Followed: r.Attach, Confirm: r.Confirm, Old: r.Old, Accepts: s.Record.System().EntryFollows() && !r.Attach}
	r.Entry = e.Accepts && !p.Secrets.Due && !p.Stale.IsDue

	// A deployer that is killed can't say these later, and a log keeps the first text of a meter.
	if r.Confirm > 0 {
		s.Log.Meter(report.Switch, fmt.Sprintf("activating; if locked out, rolls back in %v", r.Confirm))
	}
	if p.Here {
		local.OutliveTerminal()
		s.Log.Line(report.Switch, "if this closes the terminal, see: deploy-ssh report")
	}
	login := newLogin(ctx, s.Session.Remote, r)
	defer login.close()
	timer, overdue := &countdown{log: s.Log, limit: r.Confirm, busy: time.Now()}, s.explainOverdue(r)
	defer timer.stop()
	e.Run = s.follow(ctx, r, activate.Supervise, activate.Sink{
		Running: func() {
			timer.running()
			overdue()
		},
		Settling: func(string) { timer.running() },
		Lost:     timer.lost,
		Steady: func() {
			timer.start()
			login.begin()
		},
	})
	if s.collected(e.Run) {
		return
	}
	s.confirm(ctx, r, login, timer, &e)
	if e.Return != nil {
		s.awaitGuestsAfterRollback(ctx, r.ID, e.Return)
	} else if e.Run.Seen {
		s.awaitGuests(ctx, &e.Run.Host)
	}
	if e.Return == nil && (e.Login == nil || *e.Login == record.Login{}) {
		s.checkJournal(ctx, r, from, &e.Run)
	}
	goesOn := s.Record.Add(e)
	if goesOn {
		s.Accept(ctx)
	}
	entryIsInDoubt := !goesOn || s.Record.Next() == job.Restart
	if r.Entry && entryIsInDoubt && s.Session.Alive() {
		_ = activate.Dismiss(ctx, s.Session.Remote, r)
	}
}

// guard gives a run the settings of a guard that returns to the system old.
func (s *System) guard(r *activate.Run, old string) {
	p := s.Record.Plan()
	r.Old, r.Confirm, r.Restore = old, p.Settings.ConfirmTime(), s.Secrets.RestoreScript(old)
	r.User, _ = s.Session.Login()
	r.Stuck = p.StuckTime()
	r.NoReboot = p.NoRescueReboot()
	r.Window += r.RescueTime() // nobody may reach the host until then
}

// settleSteps takes the place of a run's start where the switch needs none, and reports whether the deploy goes on. The system
// may need the work of the steps before it.
func (s *System) settleSteps(ctx context.Context) bool {
	if err := s.Guard.Settle(ctx); err != nil {
		return s.Record.Add(record.Unsettled{After: record.AfterSteps, Failure: s.Fail(ctx, err)})
	}
	return true
}

// Accept tells the host that the activation went well, unless it is too early for that.
func (s *System) Accept(ctx context.Context) {
	if id, due := s.Record.System().AcceptanceDue(); due {
		err := activate.Accept(ctx, s.Session.Remote, activate.Run{ID: id})
		s.Note("the next deploy activates again, because the host could not record that this activation succeeded", err)
	}
}

// confirm waits for the fresh login, which also tells a host that waits for one. Without it, it follows the host back.
func (s *System) confirm(ctx context.Context, r activate.Run, login *freshLogin, timer *countdown, e *record.Activated) {
	now := e.Run.Host
	wait := func() {
		answer, err := login.wait()
		e.Login = &record.Login{Failure: s.Fail(ctx, err), GoesBack: answer == activate.GoesBack, TakenBack: answer == activate.TakenBack}
	}
	switch {
	case e.Expired():
	case e.Run.Switch.NotScheduled != "":
		return
	case !e.Run.Seen:
		if login.latest() != nil && (r.Confirm > 0 || verdict.PendingReturn(e.From) != "") {
			wait() // it may have kept the host from going back
		}
		if e.Run.Reconnects == 0 || !s.regainPassword(ctx, r) {
			return
		}
	// A host that has rebooted let this connection in since, and its fresh login would prove
	// nothing about the activation. Its way back is gone, too.
	case now.BootID != r.BootID, r.Confirm == 0 && now.Running != r.Toplevel && verdict.PendingReturn(now) == "":
		return
	default:
		timer.start()
		if !s.Record.Plan().Here {
			s.Log.Meter(report.Switch, "trying a test login")
		}
		if r.Confirm > 0 && !login.endsWithin(usualLogin) {
			s.Log.Doing(report.Switch, fmt.Sprintf("no test login yet; trying for up to %v", r.Confirm))
		}
		wait()
		switch failure := e.Login.Failure; {
		case failure == nil && (!e.Login.GoesBack || r.Attach), failure != nil && failure.Interrupted:
			return
		case failure != nil && r.Confirm == 0:
			if failure.Exited { // somebody answered, but on another boot
				if now, failure := s.Look(ctx); failure == nil {
					e.Look = &now
				}
			}
			return
		}
	}
	s.Log.Doing(report.Switch, "waiting for the host to roll back: "+e.Unconfirmed(s.Record).Whole())
	e.Return = new(s.follow(ctx, r, activate.Return, activate.Sink{}))
	if s.regainPassword(ctx, r) && !e.Return.Seen {
		e.Return = new(s.follow(ctx, r, activate.Return, activate.Sink{}))
	}
	if e.NeedsAnotherLogin(s.Record) {
		s.Log.Meter(report.Switch, "trying another test login")
		r.Confirm = max(r.Confirm/2, leastLoginPatience)
		e.Again = s.testLogin(ctx, r)
	}
}

// regainPassword waits for the end of the timer's rollback if the new system has rejected our password, which the old one may accept
// again. It reports whether the password gets another try.
func (s *System) regainPassword(ctx context.Context, r activate.Run) bool {
	return r.Confirm > 0 && s.Session.Remote.RetryPasswords(func() bool {
		s.Log.Meter(report.Switch, "the password was rejected; trying it again after the rollback")
		return s.Session.Retry(ctx, func() error { return activate.AwaitRollback(ctx, s.Session.Remote, r) }) == nil
	})
}

// leastLoginPatience outlasts the penalty that sshd gives us for the logins that have failed before a rollback.
const leastLoginPatience = 30 * time.Second

// explainOverdue returns a function that says, once, how to get out of an activation that has taken longer than the time allowed for
// the test login. Call it only when the host reports that the activation still runs.
func (s *System) explainOverdue(r activate.Run) func() {
	began, done := time.Now(), r.Confirm == 0 || r.Limit != 0
	return func() {
		if done || time.Since(began) < r.Confirm {
			return
		}
		done = true
		s.Log.Line(report.Switch, "the activation has no time limit while the host is reachable; if it hangs, press Ctrl-C and run rollback --force-unlock")
	}
}

// TestLogin is [profile.Work.Login] for a NixOS host. It also stops the rollback timers that wait there.
func (s *System) TestLogin(ctx context.Context) *cause.Failure {
	return s.testLogin(ctx, s.run(activate.Test, s.Record.Last()))
}

func (s *System) testLogin(ctx context.Context, r activate.Run) *cause.Failure {
	_, err := activate.Confirm(ctx, s.Session.Remote, r)
	failure := s.Fail(ctx, err)
	if failure == nil || failure.Interrupted || !failure.Exited {
		return failure
	}
	// The script refuses to run on another boot. If the host has rebooted, reading it took a new login.
	if now, unread := s.Look(ctx); unread == nil && now.BootID != r.BootID {
		s.RebootNoticed = true
		return nil
	}
	return failure
}

// RollBack activates the old system again, because of why.
func (s *System) RollBack(ctx context.Context, why message.Text) {
	p, now := s.Record.Plan(), s.Record.Last()
	r := s.run(activate.Test, now)
	r.ID, r.Toplevel, r.Base = NewID(), p.OldSystem(), p.Host.BaseOf(p.OldSystem())
	r.Stamp = "" // the old system keeps the record of the deploy that brought it
	r.Change = s.change(host.ForFailure, p.ToBoot())
	if r.Base == p.ToBoot() { // only a specialisation has failed
		r.Change = ""
	}
	r.Settle, r.Limit, r.NoCheck = p.Settings.SettleTime(), p.SwitchLimit(), true
	r.FreshBaseline, r.Retracts = !verdict.Unproven(now), true
	back := record.WentBack{ID: r.ID, Why: why, Run: s.supervise(ctx, r)}
	s.awaitGuestsAfterRollback(ctx, s.ID, &back.Run)
	s.checkJournal(ctx, r, now, &back.Run)
	proves := back.Proves(s.Record)
	if s.Record.Add(back); proves {
		s.Note("the next deploy activates again, because the host could not record that its rollback succeeded", activate.Accept(ctx, s.Session.Remote, r))
	}
}

// awaitGuestsAfterRollback waits for the containers and guests that ran before the switch with this id. They never fail a rollback.
func (s *System) awaitGuestsAfterRollback(ctx context.Context, id string, rollback *record.Run) {
	if !rollback.Seen {
		return
	}
	after := &rollback.Host.Guests
	after.Before = cmp.Or(after.Notes.Before(id), after.Before)
	err := s.AwaitGuests(ctx, after, s.Record.Plan().Containers.Limits)
	s.Note("could not find out whether the containers and guests came back after the rollback", err)
}

// awaitGuests updates the reading after an activation. That has the ports from before the wait, so it forgets those of an engine
// whose containers have come back since.
func (s *System) awaitGuests(ctx context.Context, after *host.Host) {
	wereDown, _ := after.Guests.Stopped()
	s.JudgeGuests(ctx, after, s.Record.Plan().Containers.Limits)
	if lost, _ := after.Guests.Stopped(); len(wereDown) > 0 && len(lost) == 0 {
		after.ClosedPorts = slices.DeleteFunc(after.ClosedPorts, func(p host.ClosedPort) bool { return p.Unit == "docker.service" })
	}
}
