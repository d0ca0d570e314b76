package job

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// RestartsStale reports whether the deploy restarts the services that it finds stale. A reboot makes that unnecessary.
func (p *Plan) RestartsStale() bool {
	return p.Settings.RestartsStale() && p.Goal.Activates() && !p.Reboot.IsDue() && !p.Node.NoSystem
}

// StaleToRestart are those of the stale services that the deploy restarts.
func (p *Plan) StaleToRestart(stale host.Stale) host.Stale {
	stale = p.Spare(stale)
	switch {
	case !p.RestartsStale():
		return nil
	case p.Settings.RestartStale == nil:
		return stale.ByDefault()
	}
	return stale.Restartable()
}

// Spare marks the stale services whose restart could end the deploy or lose the host.
func (p *Plan) Spare(stale host.Stale) host.Stale {
	undoesSwitch := p.Host.Running != p.ToRun() && p.RestartRefuge() == p.Host.Running
	return stale.Spare(p.Host.DeployerService, undoesSwitch)
}

// RestartRefuge is the system that has the values from before our restarts, and that their rollback timer returns to; empty if they
// have no timer. A rollback keeps none of the values that it replaces.
func (p *Plan) RestartRefuge() string {
	switch {
	case !p.CanHaveGuard() || !p.Policy.KeepsOldSecrets || p.Node.NoSystem:
		return ""
	case p.BringsMajorUpgrade() && !p.Secrets.Due: // a killed run must not undo it for restarts that can spare our connection
		return ""
	case p.Takes(Switch) && p.Needs(verdict.ActActivate) && p.OldSystem() != "":
		return p.OldSystem()
	case p.Secrets.Due:
		return p.Host.Running
	}
	return ""
}

// SharersOfChangedSecrets are the units that have one in common with a service that restarts after the switch, on a host that
// was read after it. Only those that may be started again count.
func (p *Plan) SharersOfChangedSecrets(now host.Host) (units []string) {
	stale := p.StaleToRestart(now.Stale)
	for _, sharer := range now.SecretFacts.Sharers.Restartable() {
		if slices.ContainsFunc(stale, func(in host.Input) bool { return in.Path == sharer.Path }) {
			units = append(units, sharer.Unit)
		}
	}
	known := now.Units.ByName() // it leaves out the states of units that simply run
	runs := func(unit string) bool { return known[unit].Active == "" && !slices.Contains(now.FailedUnits, unit) }
	mayBeTimerJob := func(unit string) bool {
		return known[unit].Triggered && !slices.Contains(known[unit].WantedBy, "multi-user.target")
	}
	for name, secret := range p.Node.Secrets {
		isReplaced := p.Secrets.Due && slices.Contains(now.SecretFacts.Old, name) || p.Secrets.Touches(name)
		if isReplaced && slices.ContainsFunc(secret.Restart, runs) {
			units = append(units, slices.DeleteFunc(slices.Clone(secret.Restart), mayBeTimerJob)...)
		}
	}
	return units
}

// StaleDue reports whether the probe has already found services to restart.
func (p *Plan) StaleDue() bool { return len(p.StaleToRestart(p.Host.Stale)) > 0 }
