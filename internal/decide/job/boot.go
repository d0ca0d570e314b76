package job

import (
	"github.com/deploy-ssh/deploy-ssh/internal/decide/boot"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file gathers the input of package boot, which has the rules.

// MayTrial reports whether a reboot would be a trial boot, so that the probe has to ask what that needs.
func (j *Job) MayTrial() bool {
	return j.Settings.TrialMode() != nodemap.TrialNever && j.RebootMode != nodemap.RebootNever && !j.Here
}

// decideReboot needs the variant.
func (p *Plan) decideReboot() boot.Reboot {
	h := p.Host
	in := boot.RebootInput{
		Host:           bootHost(h, p.OnDeployer()),
		ToBoot:         p.ToBoot(),
		ToRun:          p.ToRun(),
		Specialisation: p.Variant.Name,
		Unbooted:       unbooted(h, p.System),
		IsUnproven:     verdict.Unproven(h),
		Mode:           p.RebootMode,
		ModeByFlag:     p.Deploy.Reboot != nil,
		GoalActivates:  p.Goal.Activates(),
		ActivateFirst:  p.ActivateFirst,
		Force:          p.Force,
		NoCheck:        p.NoCheck,
		UnderOpenTofu:  p.UnderOpenTofu,
	}
	in.Compatibility.Running = boot.Compatibility{Interface: h.Interface, Inhibitors: h.Inhibitors}
	in.Compatibility.ToBoot = compatibility(p.System)
	in.Compatibility.ToRun = compatibility(p.toActivate())
	if !p.Policy.BringsSystem {
		in.ChosenByHost = &boot.Compatibility{Interface: h.ChosenInterface, Inhibitors: h.ChosenInhibitors}
	}
	return boot.DecideReboot(in)
}

// decideTrial needs the reboot.
func (p *Plan) decideTrial() boot.Trial {
	h := p.Host
	var good []verdict.Destination
	if p.Reboot.IsDue() { // replaying the history is costly, and a plan is made again after each reading
		good = verdict.SystemHistory(h).Good
	}
	return boot.DecideTrial(boot.TrialInput{
		Host:     bootHost(h, p.OnDeployer()),
		Target:   bootTarget(p.ToBoot(), p.Destination.Generation, p.System),
		Reported: h.Trial,
		History: boot.History{
			Generations: h.Generations,
			Current:     h.Generation,
			Good:        good,
			BootedBase:  h.BaseOf(h.Trial.Booted),
		},
		Reboots:          p.Reboot.IsDue(),
		IsWanted:         p.MayTrial(),
		IsRequired:       p.Settings.TrialMode() == nodemap.TrialRequired,
		RebootTimeout:    p.Limits.Reboot,
		HasTestLogin:     p.Settings.ConfirmTime() != 0,
		ReinstallsLoader: p.InstallBootloader,
		HasRebootSteps:   len(p.Node.DuringReboot) > 0,
		SkipsSteps:       p.NoSteps,
	})
}

func (p *Plan) decideLeftovers() boot.Leftovers {
	return boot.DecideLeftovers(boot.LeftoverInput{
		Host:          bootHost(p.Host, p.OnDeployer()),
		Exist:         p.Host.Trial.Left,
		NextBoot:      p.Host.BootEntry,
		ChangesSystem: p.Goal.Activates() || p.Goal.Boots(),
		IsNested:      p.Nested,
	})
}

// decideEntry needs the trial, and whether the system is due.
func (p *Plan) decideEntry() boot.Entry {
	return boot.DecideEntry(boot.EntryInput{
		Host:             bootHost(p.Host, p.OnDeployer()),
		Target:           bootTarget(p.ToBoot(), p.Destination.Generation, p.System),
		GoalBoots:        p.Goal.Boots(),
		SystemDue:        p.SystemDue,
		ReinstallsLoader: p.InstallBootloader,
		OnTrial:          p.Trial.On,
		NeedsRoom:        p.Policy.NeedsBootRoom,
		NoCheck:          p.NoCheck,
		OldGenerations:   func() (deletable, all []int) { return oldGenerations(p.Host) },
	})
}

func bootHost(h host.Host, isDeployer bool) boot.Host {
	return boot.Host{
		Running:     boot.System{Toplevel: h.Running, Base: h.BaseOf(h.Running)},
		Booted:      boot.System{Toplevel: h.Booted, Base: h.BaseOf(h.Booted)},
		Profile:     h.Profile,
		IsContainer: h.Container != "",
		IsDeployer:  isDeployer,
		Layout:      h.BootLayout,
	}
}

func bootTarget(toplevel string, generation int, s host.System) boot.Target {
	return boot.Target{Toplevel: toplevel, Generation: generation, HasKernel: s.Boot.Kernel != "", Loader: s.Loader, Layout: s.BootLayout}
}

func compatibility(s host.System) boot.Compatibility {
	return boot.Compatibility{Interface: s.Interface, Inhibitors: s.Inhibitors}
}

// unbooted are the parts of the new system that only a reboot starts. If we have not read that system, as in a rollback, the
// host has compared it.
func unbooted(h host.Host, s host.System) []string {
	if s.Boot.Kernel == "" {
		return h.NeedsReboot
	}
	return h.Unbooted(s.Boot)
}
