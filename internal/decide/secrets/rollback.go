package secrets

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the rules of a rollback: it restores the values that the host has kept, and refills the secrets that it has lost.

// switchesBack reports whether a rollback activates its target, and no reboot follows. A reboot would lose the kept values.
func (in *Input) switchesBack() bool {
	return in.Job.Restores && in.System.Activates && !in.System.Reboots
}

func (in *Input) isLiveRollback() bool { return in.switchesBack() && !in.Node.NoSystem }

func (in *Input) restores() bool {
	isKeptForTarget := in.Host.KeptFor != "" && in.Host.KeptFor == in.System.ToRun
	return in.switchesBack() && isKeptForTarget
}

// lost are the missing secrets that the map declares, and those for which a service of the target has failed. If the map's
// secrets are not known, every service that the rollback starts counts.
func (in *Input) lost() (names []string) {
	if !in.isLiveRollback() {
		return nil
	}
	for _, file := range in.Host.Missing {
		names = append(names, nameOf(in.Node, file))
	}
	onlyServicesTell := in.Job.NoMap || in.Job.NoSecrets
	for _, use := range in.Host.Uses {
		startsWithout := use.Missing && !use.Idle
		if startsWithout && (onlyServicesTell || slices.Contains(in.Host.Failing, use.Unit)) {
			names = append(names, nameOf(in.Node, use.File))
		}
	}
	return sortedSet(names)
}

func (in *Input) refills() bool {
	if in.Job.NoSecrets || !in.isLiveRollback() {
		return false
	}
	return len(in.lost()) > 0 || in.Host.UnfinishedRefill
}

// stayingMissing are the secrets that the target's services use, that will be missing, and that the rollback doesn't try to place.
func (in *Input) stayingMissing() (names []string) {
	lost := in.lost()
	if in.Job.NoSecrets {
		names = slices.Clone(lost)
	}
	for _, use := range in.Host.Uses {
		name := nameOf(in.Node, use.File)
		isMissing := use.Missing && in.isLiveRollback()
		isLostInReboot := in.System.Reboots && len(Undeclared(in.Node, []string{name})) > 0
		isAccountedFor := slices.Contains(lost, name) || slices.Contains(names, name)
		if (isMissing || isLostInReboot) && !isAccountedFor {
			names = append(names, name)
		}
	}
	return names
}

// checkUselessRollback refuses a rollback that would change nothing. Its target is the running generation, for the sake of the
// old values, but a boot entry doesn't bring those back, and a reboot loses them.
func (in *Input) checkUselessRollback() verdict.Check {
	undoesLastDeploy := in.Job.Restores && !in.Job.NamesGeneration
	onlySecretsChanged := in.Host.canRestoreInPlace() && in.System.IsRunning
	keepsNewValues := in.System.Boots && !in.restores()
	if undoesLastDeploy && onlySecretsChanged && keepsNewValues {
		return verdict.Check{Refusal: refusal(onlySecretsChangedReason, cause.Cause{})}
	}
	return verdict.Check{}
}

// RollBackAlone reports whether a failed deploy rolls back only the secrets, on a host that has kept old values for this system.
func (p *Plan) RollBackAlone(keptFor string) bool {
	system := p.in.System
	keepsSystem := keptFor == system.ToRun && !verdict.Need(verdict.ActActivate, p.in.Host.Differences)
	return !system.CanRollBack || keepsSystem
}
