package secrets

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// This file tells a rotation, which adds, replaces or removes a secret, from a repair, which only fills in missing ones.

// secretsIn names the secrets in these states, if the job deals with them and may replace any.
func (in *Input) secretsIn(states ...host.SecretState) (names []string) {
	if !in.Job.Replaces || !in.due() {
		return nil
	}
	for _, s := range in.Host.Secrets {
		if slices.Contains(states, s.State) {
			names = append(names, s.Name)
		}
	}
	return names
}

// retriesRotation reports whether the host still has the old values from a failed rotation, and the job deals with that.
func (in *Input) retriesRotation() bool { return in.due() && in.Host.canRestoreInPlace() }

func (in *Input) exceedsRepair() bool {
	altered := in.secretsIn(host.SecretChanged, host.SecretExtra, host.SecretLate)
	return in.retriesRotation() || len(altered) > len(in.spared())
}

func (in *Input) replacesValues() bool {
	return in.Job.Replaces && (in.retriesRotation() || len(in.secretsIn(host.SecretChanged)) > 0)
}

// rotated leaves out a secret that is only uploaded again after a reboot, and a new value from a command.
func (in *Input) rotated() []string {
	if in.Source == nil {
		return nil
	}
	names := in.secretsIn(host.SecretChanged, host.SecretExtra)
	for _, name := range in.secretsIn(host.SecretSame, host.SecretUnproven) {
		if slices.Contains(in.Host.Old, name) { // an earlier try has placed it
			names = append(names, name)
		}
	}
	isFromCommand := func(name string) bool { return len(in.Node.Secrets[name].Command) > 0 }
	names = slices.DeleteFunc(without(names, in.spared()), isFromCommand)
	// An old checkout leaves the deploy record alone, so its secrets would count as new after each reboot.
	if !in.isBehind() {
		added := without(in.secretsIn(host.SecretMissing, host.SecretUnproven), in.Host.Declared)
		names = append(names, added...)
	}
	return sortedSet(names)
}

// unitsRestartedUndrained are those that a change of secrets alone restarts.
func (in *Input) unitsRestartedUndrained() []string {
	if !in.System.UpToDate || in.Job.NoSteps {
		return nil
	}
	return in.unitsNeeding(without(in.secretsIn(host.SecretChanged), in.spared()))
}

// skippedDrains names the steps before the activation that act on the host, copy no file, and are not among the due ones.
func (in *Input) skippedDrains(due []nodemap.Step) (names []string) {
	for _, step := range in.Node.Before {
		isDue := slices.ContainsFunc(due, func(other nodemap.Step) bool { return other.Name == step.Name })
		copiesFile := step.Put != nil || step.Get != nil
		if step.Acts() && !copiesFile && !isDue {
			names = append(names, step.Name)
		}
	}
	return names
}
