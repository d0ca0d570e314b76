// Package nixos is the kind of profile that is a NixOS system: its activation, its boot entry, the reboot into it, and its
// old generations.
package nixos

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/host/session"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// system implements [profile.Kind].
type system struct{ *profile.Work }

// New returns the kind for the deploy of a node.
func New(w *profile.Work) profile.Kind { return system{w} }

// NewID names a new deploy on its host.
func NewID() string { return activate.NewID(time.Now()) }

func (s system) Inspect(ctx context.Context, toplevel string, onHost bool) (host.System, error) {
	if onHost {
		return closure.InspectThere(ctx, s.Session.Remote, toplevel)
	}
	return closure.Inspect(toplevel)
}

func (s system) Probe() string {
	switch p := s.Plan(); {
	case p.Rollback != nil: // the host itself finds the generation
		return probe.ObserveEarlier(p.Generation())
	case p.Settings.KeptNewest() > 0:
		return probe.ObserveAll(p.ToBoot())
	default:
		return probe.Observe(p.ToBoot())
	}
}

func (s system) Preview(ctx context.Context) (*report.Units, error) {
	u, err := activate.PreviewOf(ctx, s.Session.Remote, s.Plan().ToRun())
	if err != nil {
		return nil, err
	}
	list := func(names []string) []string { return append([]string{}, names...) }
	return &report.Units{
		Stop: list(u.Stop), Restart: list(u.Restart), Reload: list(u.Reload), Start: list(u.Start), Kept: list(u.Kept), Systemd: u.RestartsSystemd,
	}, nil
}

func (s system) Take(ctx context.Context, phase job.Phase) {
	switch p := s.Plan(); {
	case phase == job.Switch && !p.Needs(verdict.ActActivate):
		s.Add(record.Active{})
	case s.Interrupted(ctx):
	case phase == job.DryActivate:
		r := s.run(activate.DryActivate, p.Host)
		r.Limit = cmp.Or(p.SwitchLimit(), job.ContainerSwitchLimit) // it changes nothing, so it may be stopped on every host
		s.Add(record.DryRan{Run: s.supervise(ctx, r)})
	case phase == job.Switch:
		s.activate(ctx, p.Host, s.ID)
	case phase == job.Finalize:
		s.finalize(ctx)
	case phase == job.Reboot:
		s.reboot(ctx)
	case phase == job.Specialise: // the reboot has started the base, and was judged
		booted := s.Last()
		booted.Unproven = nil
		s.activate(ctx, booted, NewID())
	case phase == job.Tidy:
		s.tidy(ctx)
	default:
		panic("a NixOS system has no phase " + string(phase.Name))
	}
}

func (s system) Reject(ctx context.Context, r record.Rejection) error {
	if r.BeforeBoot != nil {
		r.Failed = activate.BootBaseline(*r.BeforeBoot)
	}
	return activate.Reject(ctx, s.Session.Remote, activate.Run{Toplevel: r.System, Old: r.Old}, r.Failed)
}

// finalize sets the profile and makes the boot entry.
func (s system) finalize(ctx context.Context) {
	p := s.Plan()
	r := s.run(activate.Boot, p.Host)
	r.Running, r.Generation, r.Accepts = s.Last().Running, p.Host.ChosenGeneration, s.EntryAccepts()
	if run := s.supervise(ctx, r); !s.collected(run) {
		s.Add(record.Finalized{Run: run})
	}
}

// tidy removes old generations and their boot entries.
func (s system) tidy(ctx context.Context) {
	p, before := s.Plan(), s.Last()
	if p.AcceptDegraded {
		s.Add(record.Untidied("--accept-degraded doesn't prove that the new system works"))
	}
	if p.AcceptDegraded || !s.Accomplished() {
		return
	}
	r := s.run(activate.Boot, before)
	r.ID, r.Surplus, r.InstallBootloader = NewID(), p.Surplus(before.Generation), false
	if s.Add(record.Tidied{Run: s.supervise(ctx, r)}) {
		now, err := s.Session.Read(ctx, session.Reading(probe.ObserveAll(p.ToBoot())))
		s.Add(record.Pruned{Surplus: r.Surplus, Host: now, Failure: s.Fail(ctx, err)})
	}
}

// run describes a run of switch-to-configuration on a host that was last seen so.
func (s system) run(action activate.Action, on host.Host) activate.Run {
	p := s.Plan()
	r := activate.Run{
		ID: s.ID, Action: action, Toplevel: p.ToRun(), Base: p.ToBoot(), BootID: on.BootID, Running: on.Running,
		Stamp: p.Stamp(time.Now()), Rollback: p.Rollback != nil, InstallBootloader: p.InstallBootloader, NoCheck: p.NoCheck,
		Attempts: p.Limits.LockAttempts, Interval: p.Limits.LockInterval, Silence: p.Limits.Silence, Window: p.Limits.Reconnect,
	}
	if action == activate.Boot {
		r.Toplevel, r.Deadline = p.ToBoot(), p.Limits.Finalize
	}
	return r
}

// supervise starts a run and follows it.
func (s system) supervise(ctx context.Context, r activate.Run) record.Run {
	return s.follow(ctx, r, activate.Supervise, activate.Sink{})
}

// shown is the phase under which a run's output appears.
func (s system) shown() report.PhaseName {
	if s.Phase() == job.Specialise {
		return report.Switch
	}
	return s.Phase().Name
}

// follow passes on what a run says. The caller's sink gets the events that an activation needs to know of.
func (s system) follow(ctx context.Context, r activate.Run, how func(context.Context, activate.Conn, activate.Run, activate.Sink) (activate.Outcome, error), also activate.Sink) record.Run {
	phase := s.shown()
	log := s.Log.FromHost(phase)
	s.Follows.Store(true)
	defer s.Follows.Store(false)
	o, err := how(ctx, s.Session.Remote, r, activate.Sink{
		Log: log, Steady: also.Steady, Running: also.Running, Lost: also.Lost,
		Progress: func(text string) { s.Log.Doing(phase, text) },
		Settling: func() {
			if also.Settling != nil {
				also.Settling()
			}
			s.Log.Meter(phase, "waiting for the services to settle")
		},
		Waiting: func(jobs []string, since time.Duration) {
			what := "the switch is still running, but systemd has no jobs"
			if len(jobs) > 0 {
				what = "systemd is still busy with: " + strings.Join(jobs, ", ")
			}
			s.Log.Meter(phase, fmt.Sprintf("%s (%v)", what, since))
		},
	})
	log.Flush()
	if profile.Taken(err) && !s.Plan().Holds {
		s.Add(record.Preceded{})
	}
	run := record.Run{Switch: o.Switch, ProfileError: o.ProfileError, Host: o.Host, Seen: o.Seen, Failure: s.Fail(ctx, err), Reconnects: o.Reconnects}
	if o.Switch.Ended && o.Host.BootID == r.BootID {
		run.Log = r.Log()
	}
	return run
}

// collected notes a run that did not start because the host has lost the closure, if the host gets that again. A run
// that another deploy has preceded comes again, too.
func (s system) collected(run record.Run) bool {
	return s.Plan().Preceded || run.Switch.Collected && s.SuppliesAgain() && s.Add(record.Collected{})
}
