// Package nixos deploys a NixOS system: its activation, its boot entry, the reboot into it, and its
// old generations.
package nixos

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// System has the phases that only a NixOS system needs.
type System struct {
	*profile.Work
	// Examine is the target of a rollback, once a probe has shown it; until then the host guesses.
	Examine string
	// KeepsUpgrade says that the guard may keep the activation, a major upgrade, if the deployer is killed during it.
	KeepsUpgrade bool
	// Watch returns what the host notes about its services while it switches to a system, and between that and some others.
	Watch func(ctx context.Context, toplevel string, others ...string) host.WatchList
}

// NewID names a new deploy on its host.
func NewID() string { return activate.NewID(time.Now()) }

// Probe is the script that reads the host on its way to the system.
func (s *System) Probe() string {
	p := s.Record.Plan()
	var extras []probe.Extra
	switch {
	case !p.Goal.Boots():
	case p.MayTrial() || p.InstallBootloader || p.Settings.KeptNewest() > 0:
		extras = append(extras, probe.WithBootLayout())
	default:
		extras = append(extras, probe.WithBootLayoutIfDue())
	}
	if p.MayTrial() {
		extras = append(extras, probe.WithTrial())
	}
	switch {
	case p.Rollback.ToCommit():
		return probe.ObserveForCommit(s.Examine, extras...)
	case p.Policy.ReadsHistory:
		return probe.ObserveEarlier(p.Rollback.Generation(p.Node.Name), s.Examine, extras...)
	case p.Settings.KeptNewest() > 0 || p.MayTrial() || p.HasBackups():
		return probe.ObserveAll(p.ToBoot(), extras...)
	default:
		return probe.ObserveForDeploy(p.ToBoot(), extras...)
	}
}

// Preview says what an activation would do to units, on a host that has the system.
func (s *System) Preview(ctx context.Context) (*report.Units, error) {
	u, err := activate.PreviewOf(ctx, s.Session.Remote, s.Record.Plan().ToRun())
	if err != nil {
		return nil, err
	}
	list := func(names []string) []string { return append([]string{}, names...) }
	return &report.Units{
		Stop: list(u.Stop), Restart: list(u.Restart), Reload: list(u.Reload), Start: list(u.Start), Kept: list(u.Kept), Systemd: u.RestartsSystemd,
	}, nil
}

// DryActivate has the host print what an activation would do.
func (s *System) DryActivate(ctx context.Context) {
	if s.Interrupted(ctx) {
		return
	}
	r := s.run(activate.DryActivate, s.Record.Plan().Host)
	r.Limit = cmp.Or(s.Record.Plan().SwitchLimit(), job.ContainerSwitchLimit) // it changes nothing, so it may be stopped on every host
	s.Record.Add(record.DryRan{Run: s.supervise(ctx, r)})
}

// Switch activates the system, unless the host already runs it.
func (s *System) Switch(ctx context.Context) {
	needsActivation := s.Record.Plan().Needs(verdict.ActActivate)
	if needsActivation && !s.Interrupted(ctx) {
		s.activate(ctx, s.Record.Plan().Host, s.ID)
	} else if !needsActivation && s.settleSteps(ctx) {
		s.Record.Add(record.Active{})
	}
}

// Specialise activates the specialisation, after a reboot that has started its base and was judged.
func (s *System) Specialise(ctx context.Context) {
	booted := s.Record.Last()
	booted.Unproven = nil
	if !s.Interrupted(ctx) {
		s.activate(ctx, booted, NewID())
	}
}

// RecordFailure has the host remember that what it runs has not been seen to work, if the next deploy could not tell otherwise.
func (s *System) RecordFailure(ctx context.Context) {
	r := s.Record.System().Rejection()
	if r == nil {
		return
	}
	note := r.Baseline.Failed
	if r.AcrossBoot {
		note = activate.BootBaseline(r.Baseline)
	}
	run := activate.Run{Toplevel: r.System, Old: r.Old}
	if s.Record.Outcome().BlamesTheSystem() {
		run.Change = s.change(host.ForFailure, s.Record.Plan().ToBoot())
	}
	err := s.Session.Retry(ctx, func() error { return activate.Reject(ctx, s.Session.Remote, run, note) })
	s.Note("the host could not record this failure, so the next deploy may report it as unchanged", err)
}

// MakeBootEntry sets the system profile and runs the boot loader's installer.
func (s *System) MakeBootEntry(ctx context.Context) {
	if s.Interrupted(ctx) {
		return
	}
	p := s.Record.Plan()
	r := s.run(activate.Boot, p.Host)
	r.Running, r.Generation, r.Accepts = s.Record.Last().Running, p.Destination.Generation, s.Record.System().EntryAccepts()
	r.Copies = s.Record.Moves().Unclaimed()
	if p.Trial.On {
		r.BootID = s.Record.Last().BootID
	}
	if p.Trial.Fallback.Generation > 0 { // the profile may have left the new system's generation for the trial
		r.Generation = cmp.Or(r.Generation, p.Host.Generation)
	}
	if run := s.install(ctx, r); !s.collected(run) {
		s.Record.Add(record.Finalized{Run: run})
	}
}

// RemoveGenerations removes old generations and their boot entries.
func (s *System) RemoveGenerations(ctx context.Context) {
	if s.Interrupted(ctx) {
		return
	}
	p, before := s.Record.Plan(), s.Record.Last()
	if p.AcceptDegraded {
		s.Record.Add(record.Untidied("--accept-degraded doesn't prove that the new system works"))
	}
	if p.AcceptDegraded || !s.Record.Outcome().Accomplished() {
		return
	}
	surplus := p.Cleanup.Surplus(before.Generation)
	if s.Record.Add(record.Tidied{Run: s.DeleteGenerations(ctx, before, p.ToBoot(), surplus)}) {
		now, err := s.Session.Read(ctx, session.Reading(probe.ObserveAll(p.ToBoot())))
		s.Record.Add(record.Pruned{Surplus: surplus, Host: now, Failure: s.Fail(ctx, err)})
	}
}

// run describes a run of switch-to-configuration on a host that was last seen so.
func (s *System) run(action activate.Action, on host.Host) activate.Run {
	p := s.Record.Plan()
	r := activate.Run{
		ID: s.ID, Action: action, Toplevel: p.ToRun(), Base: p.ToBoot(), BootID: on.BootID, Running: on.Running,
		Stamp: p.Colleagues.SystemRecord(time.Now()), Rollback: p.Rollback != nil, InstallBootloader: p.InstallBootloader, NoCheck: p.NoCheck,
		Attempts: p.Limits.LockAttempts, Interval: p.Limits.LockInterval, Silence: p.Limits.Silence, Window: p.Limits.Reconnect,
		Settles: s.Guard.ID(), Lock: p.HoldID(s.ID),
	}
	r.NewGeneration = p.Entry.Forecast.NewGeneration
	if p.SystemDue {
		r.Change = p.SystemChange(s.ID).JSON()
	}
	if action == activate.Boot {
		r.Toplevel, r.Deadline = p.ToBoot(), p.Limits.Finalize
	}
	return r
}

// change is what the host records of a run that has another purpose than the deploy itself.
func (s *System) change(purpose host.ChangePurpose, system string) string {
	c := s.Record.Plan().SystemChange(s.ID)
	c.Purpose, c.System = purpose, system
	return c.JSON()
}

// supervise starts a run and follows it.
func (s *System) supervise(ctx context.Context, r activate.Run) record.Run {
	return s.follow(ctx, r, activate.Supervise, activate.Sink{})
}

// shown is the phase under which a run's output appears.
func (s *System) shown() report.PhaseName {
	if s.Record.Phase() == job.Specialise {
		return report.Switch
	}
	if s.Record.Plan().Goal == job.GoalVisit { // gc has no phases
		return report.Tidy
	}
	return s.Record.Phase().Name
}

// follow passes on what a run says. The caller's sink gets the events that an activation needs to know of.
func (s *System) follow(ctx context.Context, r activate.Run, how func(context.Context, activate.Conn, activate.Run, activate.Sink) (activate.Outcome, error), also activate.Sink) record.Run {
	phase := s.shown()
	log := s.Log.FromHost(phase)
	s.Follows.Store(true)
	defer s.Follows.Store(false)
	cutOff, stop := s.answerCutOffs(ctx, r)
	defer stop()
	crashed, stopExplaining := s.explainCrashes(ctx, phase)
	defer stopExplaining()
	announced := map[string]bool{}
	o, err := how(ctx, s.Session.Remote, r, activate.Sink{
		Log: log, Steady: also.Steady, Running: also.Running, Lost: also.Lost, CutOff: cutOff, Crashed: crashed,
		Progress: func(text string) { s.Log.Doing(phase, text) },
		Settling: func(what string) {
			if also.Settling != nil {
				also.Settling(what)
			}
			if what == message.Settling || announced[what] {
				s.Log.Meter(phase, what)
				return
			}
			announced[what] = true
			s.Log.Doing(phase, what)
		},
		Waiting: func(jobs []string, since time.Duration) {
			what := "the host is still at work, but systemd has no jobs" // it may be the guard, without any switch
			if len(jobs) > 0 {
				what = "systemd is still busy with: " + strings.Join(jobs, ", ")
			}
			s.Log.Meter(phase, fmt.Sprintf("%s (%v)", what, since))
		},
	})
	log.Flush()
	if o.Begun { // which has settled the steps before it
		s.Guard.Forget()
	}
	if profile.Taken(err) && !s.Record.Plan().Holds {
		s.Record.Add(record.Preceded{})
	}
	run := record.Run{Switch: o.Switch, ProfileError: o.ProfileError, Host: o.Host, Seen: o.Seen, Failure: s.Fail(ctx, err), Reconnects: o.Reconnects}
	if o.Switch.Ended && o.Host.BootID == r.BootID {
		run.Log = r.Log()
	}
	return run
}

// collected notes a run that did not start because the host has lost the closure, if the host gets that again. A run
// that another deploy has preceded comes again, too.
func (s *System) collected(run record.Run) bool {
	return s.Record.Plan().Preceded || run.Switch.Collected && s.Record.SuppliesAgain() && s.Record.Add(record.Collected{})
}
