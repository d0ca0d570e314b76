package nixos

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/activate/trial"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Reboot reboots the host and waits until it answers with another boot id. After a trial boot, that may be its old system.
func (s *System) Reboot(ctx context.Context) {
	if s.Interrupted(ctx) {
		return
	}
	p := s.Record.Plan()
	if p.OnDeployer() {
		s.Record.Add(record.NotRebooted{})
		return
	}
	hadGuests := s.GuestsBeforeReboot(ctx)
	before, baseline, err := s.readBeforeReboot(ctx)
	if err != nil {
		s.Record.Add(record.NotRebooted{Unread: s.Fail(ctx, err)})
		return
	}
	if !s.Record.Add(record.AboutToReboot{Host: before, Jobs: s.RunningJobs(ctx)}) {
		return
	}
	r := reboot{from: before, baseline: baseline, limit: p.Trial.WaitLimit(p.Limits.Reboot), into: []string{p.ToBoot()}, timer: p.Trial.Timer}
	if p.Trial.On {
		if !s.prepareTrial(ctx) {
			return
		}
		s.Log.Line(report.Reboot, s.trialLine())
		r.into = append(r.into, p.Trial.Systems()...)
	}
	s.Log.Line(report.Reboot, "rebooting: "+p.Reboot.Reason())
	r.request = activate.RebootRequest(activate.Run{Toplevel: p.ToBoot(), Old: p.ToRun(), Change: p.SystemChange(s.ID).JSON()}, activate.BootBaseline(baseline), p.Trial.On)
	if failure := s.requestReboot(ctx, r.request); failure != nil {
		s.Record.Add(record.NotRebooted{Refused: failure})
		if p.Trial.On {
			s.clearTrial(ctx)
		}
		return
	}
	now, down, unplaced := s.awaitBoot(ctx, r)
	if !s.Record.Add(down) {
		return
	}
	s.Record.Add(record.Booted{Baseline: baseline, Host: now})
	if p.Trial.On && !s.Record.System().OnTrial() {
		s.endFailedTrial(ctx, now, record.TrialFailed{Answered: down.Answered}, unplaced)
		return
	}
	if p.Trial.On && !s.claimTrial(ctx) {
		return
	}
	s.restartWithSecrets(ctx, now.Running == p.ToBoot(), unplaced)
	judged := s.Record.End() == nil && s.Record.Add(record.Rebooted{Unplaced: s.Fail(ctx, unplaced), Guests: s.AwaitGuestsAfterReboot(ctx, hadGuests)})
	s.endReboot(ctx, judged)
}

// requestReboot returns nil if the host may be going down. It does so only while the copies of data that the new system will use are current.
func (s *System) requestReboot(ctx context.Context, request remote.Script) *cause.Failure {
	if copies := s.Record.Moves().Unclaimed(); len(copies) > 0 {
		if err := s.Session.Retry(ctx, func() error { return activate.ClaimCopies(ctx, s.Session.Remote, copies) }); err != nil {
			return s.Fail(ctx, err)
		}
	}
	s.Guard.Forget() // the reboot ends it, and the new system may need the steps before it
	if failure := s.Fail(ctx, s.Session.Run(ctx, request)); failure != nil && failure.Exited {
		return failure
	}
	return nil
}

// restartWithSecrets restarts the units that have failed in a boot because their secrets came later.
func (s *System) restartWithSecrets(ctx context.Context, runsExpectedSystem bool, unplaced error) {
	if s.Record.Secrets().Placed() && unplaced == nil && runsExpectedSystem {
		s.Secrets.Restart(ctx)
	}
}

// endReboot tells the host if the next deploy needn't judge this boot again. It comes last, since this run can be killed at any time.
func (s *System) endReboot(ctx context.Context, judged bool) {
	if judged {
		s.Note("the next deploy will check this boot again", s.Session.Retry(ctx, func() error { return activate.Rebooted(ctx, s.Session.Remote) }))
	}
	if p := s.Record.Plan(); !p.PlacesSecrets() && p.Node.LosesSecrets() {
		s.Record.Add(record.LostByReboot)
	}
}

// readBeforeReboot reads the host with which its boot is compared.
func (s *System) readBeforeReboot(ctx context.Context) (host.Host, verdict.Baseline, error) {
	var changes host.Host
	h, err := s.Session.Reread(ctx, session.Reading(probe.ObserveUnits(s.Record.Plan().ToBoot())))
	if err == nil && verdict.Unproven(h) {
		changes, err = s.Session.Reread(ctx, session.Reading(probe.ObserveChanges(s.Record.Plan().ToBoot())))
	}
	return h, verdict.BeforeReboot(h, changes, s.Record.Plan().NotesOf(h)), err
}

// reboot is one that we have asked a host for.
type reboot struct {
	request remote.Script
	// baseline has the trouble that is older than the reboot.
	baseline verdict.Baseline
	// from is the host before it, and into are the systems with which it may come back.
	from host.Host
	into []string
	// limit is how long to wait for it.
	limit time.Duration
	// timer is how long the new system waits for our login before it reboots by itself; 0 if it never does.
	timer time.Duration
	// withheld, if not nil, is why the host doesn't get its secrets again.
	withheld error
}

// awaitBoot waits until the host has finished another boot than the one before. unplaced is why a host that is back has not
// got its secrets.
func (s *System) awaitBoot(ctx context.Context, r reboot) (now host.Host, down record.Down, unplaced error) {
	p, before := s.Record.Plan(), r.from
	s.Log.Meter(report.Reboot, fmt.Sprintf("waiting up to %v for the host to come back", r.limit))
	waiting, cancel := context.WithTimeout(ctx, r.limit)
	defer cancel()
	defer s.Session.Rebooting(r.into...)()
	meanwhile := downtime{take: s.WhileDown()}
	defer func() { down.Steps = meanwhile.stop() }()
	pause, returnsByItself := time.Second, r.timer > 0
	for {
		if !wait.For(waiting, pause) {
			down.Failure = s.Fail(ctx, fmt.Errorf("rebooting the host: not back within %v", r.limit))
			return now, down, nil
		}
		pause = time.Second
		err := s.Session.Remote.Reopen(waiting)
		if err == nil {
			now, err = s.Session.Read(waiting, session.Reading(s.Secrets.Ask()+probe.Observe(p.ToBoot())))
		}
		switch {
		case err == nil && now.BootID == before.BootID:
			meanwhile.stop() // they were too early, and begin anew
			// The request may have been lost with the connection. Repeating it does no harm on a host that is shutting down.
			_ = s.Session.Run(waiting, r.request)
			continue
		case err != nil || now.Running == "":
			who, final := s.whoAnswered(ctx, err)
			if final && returnsByItself { // each further try could count against the account
				pause, returnsByItself = r.timer+30*time.Second, false
			} else if final {
				return now, record.Down{Failure: &cause.Failure{Text: message.Of("the host was asked to reboot; ", who)}}, nil
			}
			if who != nil && who.Whole() != down.Answered.Whole() {
				down.Answered = who
				s.Log.Line(report.Reboot, "waiting: "+who.Whole())
			}
			meanwhile.begin(waiting)
			continue
		}
		meanwhile.stop()
		down.Booting = new(now)
		// A host that is still booting after two minutes is read as it is.
		settle := p.Settings.SettleTime()
		booted := remote.Script{Doing: "waiting for the end of the boot", Text: probe.ObserveBooted(p.ToBoot(), settle), Timeout: 5*time.Minute + settle}
		if r.timer > 0 && now.Booted == p.ToBoot() && trial.Extend(waiting, s.Session.Remote, booted.Timeout+testLoginTime) != nil {
			continue
		}
		if unplaced = r.withheld; unplaced == nil {
			unplaced = s.Secrets.Replace(waiting, now)
		}
		if remote.IsLost(unplaced) {
			continue
		}
		now, err = s.Session.Read(waiting, booted)
		if err != nil {
			continue
		}
		units := slices.DeleteFunc(verdict.CompareBoot(r.baseline.Down, now.Units).Waiting, p.Node.Ignores)
		if len(units) == 0 || unplaced != nil || p.AcceptDegraded || now.Running != p.ToBoot() { // their start can't change the verdict
			return now, down, unplaced
		}
		down.Booting, down.Answered = new(now), message.Of(verdict.Unbooted+strings.Join(units, ", "))
		s.Log.Line(report.Reboot, down.Answered.Whole())
	}
}

// whoAnswered describes what answered in place of the booted host, by the error of reading it; empty if nothing did.
// final says that waiting is of no use.
func (s *System) whoAnswered(ctx context.Context, err error) (who message.Text, final bool) {
	switch way, isWay := errors.AsType[*remote.Error](err); {
	case err == nil:
		return message.Of("the login works, but no system runs, as in an initrd"), false
	case session.NewIDRefused(err):
		return message.Of(err), true
	case s.Fail(ctx, err).Class == cause.OtherMachine:
		// Two machines can share an address: the other one answers while this one is down.
		return message.Of("another machine answered: ", err), false
	case !isWay:
	case way.Kind == remote.HostKeyRefused:
		return message.Of("an sshd with another host key answered, as in an initrd"), false
	case way.Kind == remote.LoginRefused:
		return message.Of("an sshd answered and refused the login: " + way.Words), false
	case way.Kind == remote.ElevationRefused:
		return message.Of("the login works, but ", way.Refusal, strings.TrimPrefix(way.Words, way.Refusal.Whole())), way.Final
	}
	return nil, false
}

// downtime takes the steps of a node while its host is down. They run beside the wait for the host, because one may
// hang when it has done its work: an initrd that goes on to boot doesn't close its connections.
type downtime struct {
	take   func(context.Context) []steps.Taken
	work   conc.WaitGroup
	cancel context.CancelFunc // nil unless the steps have begun
	taken  []steps.Taken      // belongs to work while that runs
}

// begin starts with the first step, unless the steps have begun.
func (d *downtime) begin(ctx context.Context) {
	if d.cancel == nil {
		ctx, d.cancel = context.WithCancel(ctx)
		d.work.Go(func() { d.taken = d.take(ctx) })
	}
}

// stop ends a step that still runs, waits for that, and returns the steps that were begun.
func (d *downtime) stop() []steps.Taken {
	if d.cancel != nil {
		d.cancel()
		d.cancel = nil
		d.work.Wait()
	}
	return d.taken
}
