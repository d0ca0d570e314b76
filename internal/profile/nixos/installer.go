package nixos

import (
	"cmp"
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Every run of a boot loader's installer starts in this file, and none starts that package bootmenu expects to do harm.

// install sets the system profile and runs the installer.
func (s *System) install(ctx context.Context, r activate.Run) record.Run {
	p := s.Record.Plan()
	if !p.Entry.RereadsLayout {
		return s.supervise(ctx, r)
	}
	run := bootmenu.Run{InstallerOf: cmp.Or(r.InstallerOf, r.Toplevel), Default: r.Toplevel}
	now, err := s.readLayout(ctx, run.InstallerOf)
	if err != nil {
		return record.Run{Failure: s.Fail(ctx, err)}
	}
	change := now.BootLayout.SetDefault(run, r.Generation)
	overruled := p.NoCheck && r.Toplevel == p.ToBoot() && !change.Endangers(now.BootEntry)
	if change.Problem() != "" && !overruled {
		return notStarted(now, change)
	}
	r.NewGeneration = r.NewGeneration || change.NewGeneration
	return s.supervise(ctx, r)
}

// DeleteGenerations deletes generations with their boot entries, on a host that was last seen so. The default stays as it is.
func (s *System) DeleteGenerations(ctx context.Context, on host.Host, defaultSystem string, numbers []int) record.Run {
	p := s.Record.Plan()
	isGC := p.Goal == job.GoalVisit
	r := activate.Run{
		ID: NewID(), Action: activate.Boot, Toplevel: defaultSystem, BootID: on.BootID, Running: on.Running,
		Present: on.Generation, Surplus: numbers, CanRestore: true, NoCheck: p.NoCheck || isGC, LeavesRoots: isGC,
		Attempts: p.Limits.LockAttempts, Interval: p.Limits.LockInterval, Silence: p.Limits.Silence, Window: p.Limits.Reconnect,
		Deadline: p.Limits.Finalize,
	}
	if !p.Host.BootLayout.Complete {
		return s.supervise(ctx, r)
	}
	now, err := s.readLayout(ctx, defaultSystem)
	if err != nil {
		return record.Run{Failure: s.Fail(ctx, err)}
	}
	change := now.BootLayout.DeleteGenerations(defaultSystem, numbers)
	if change.Problem() != "" {
		return notStarted(now, change)
	}
	if now.BootEntry == defaultSystem { // otherwise these files may be the default's by now
		r.DeleteFirst = change.DeleteFirst
	}
	r.CanRestore = now.BootLayout.Predict(change.Run).Problem() == ""
	return s.supervise(ctx, r)
}

func (s *System) readLayout(ctx context.Context, installerOf string) (host.Host, error) {
	return s.Session.Reread(ctx, session.Reading(probe.Observe(installerOf, probe.WithBootLayout())))
}

func notStarted(now host.Host, change bootmenu.Change) record.Run {
	why := "deploy-ssh left the boot menu as it is, because " + change.Problem()
	return record.Run{Switch: verdict.Switch{NotScheduled: why}, Host: now, Seen: true}
}
