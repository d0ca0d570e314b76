package cli

import (
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// This file puts the flags over the map's `deploy` and `rollout`. A value of the map that doesn't fit
// the run is left out; only flags can contradict each other.

// ifGiven is a flag's value; nil if the operator did not write the flag.
func ifGiven[T any](given bool, value T) *T {
	if !given {
		return nil
	}
	return &value
}

// overrides are the values that win over those of each node.
func (f *switchFlags) overrides() nodemap.Deploy {
	return f.generations.over(nodemap.Deploy{
		Confirm: ifGiven(f.given("confirm"), nodemap.Duration(f.confirm)),
		Reboot:  ifGiven(f.reboot != "", f.reboot),
		Settle:  ifGiven(f.given("settle"), nodemap.Duration(f.settle)),

		SwitchTimeout: ifGiven(f.given("switch-timeout"), nodemap.Duration(f.switchTimeout)),
	})
}

// overrides also say where to build. The goal build contacts no node, so none builds its own system.
func (f *applyFlags) overrides() nodemap.Deploy {
	values := f.switchFlags.overrides()
	values.Overwrite = ifGiven(f.given("overwrite"), f.overwrite)
	values.BuildOnTarget = ifGiven(f.given("build-on-target") || f.goal == fleet.GoalBuild, f.results.onTarget)
	values.Delta = ifGiven(f.copy.delta != "", f.copy.delta)
	values.BuildHost = f.buildHost.name
	values.Substitute = ifGiven(f.given("no-substitute") || f.given("substitute-on-destination"), f.copy.substitute && !f.copy.noSubstitute)
	return values
}

// inherit completes the flags of the rollout with the map's values.
func (f *switchFlags) inherit(m nodemap.Rollout) error {
	switch f.goal {
	case fleet.GoalBuild:
		return nil
	case fleet.GoalPush, fleet.GoalDryActivate:
		m.Pause = 0 // nothing changes that somebody could watch meanwhile
	}
	f.rollout = f.rollout.Over(m.Policy(), f.given)
	if err := f.rollout.Check(); err != nil {
		return usageError{err}
	}
	return nil
}
