package job

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file decides whether the newer version of a service has never touched its data.

// ActivationsLeadingTo returns our activations that have taken a host to its running system, the last one first. It ends where
// another tool has switched the host.
func ActivationsLeadingTo(h host.Host, running string) (all []host.Change) {
	reached := h.BaseOf(running)
	for _, c := range slices.Backward(h.Changes) {
		if c.Step != host.ChangeActivates {
			continue
		}
		if c.System != reached || c.Before.Running == "" {
			break
		}
		all, reached = append(all, c), c.Before.Running
	}
	return all
}

// Upgraded are services that have their version since one activation.
type Upgraded struct {
	Services []string
	// Activated is the base system of that activation.
	Activated string
	// Earlier is the system before it, Running the one that the host has now, and Next the one with the older versions.
	Earlier, Running, Next *system.System
}

// ToAskAbout returns the services whose starts decide.
func (u Upgraded) ToAskAbout() []string {
	return lists.Union(append(lists.Map(u.Services, u.migrations), u.Services)...)
}

// migrations returns the changed services that a service requires. Any of them may have migrated its data.
func (u Upgraded) migrations(service string) []string {
	return lists.Filter(u.Running.RequiredServices(service), func(name string) bool {
		unit := u.Running.Services[name].Unit
		return u.Earlier.Units.Text(unit) != u.Running.Units.Text(unit)
	})
}

// Unstarted returns those of the services whose data no new program has touched. The host must not know of a step that has run, other
// than a backup. It forgets the steps of a deploy that has succeeded, after which only a job that waits for its timer counts.
func (j *Job) Unstarted(u Upgraded, h host.Host, starts host.Starts) []string {
	stepHasRun := slices.ContainsFunc(h.OpenSteps, func(open host.OpenStep) bool {
		step, _ := j.Step(open.Name)
		isOfThisDeploy := open.System == h.BaseOf(u.Next.Toplevel)
		return !step.IsBackup() && !isOfThisDeploy
	})
	if stepHasRun {
		return nil
	}
	hasFailed := verdict.Unproven(h) && slices.Contains(lists.Map(h.Unproven.Systems, h.BaseOf), u.Activated)
	return lists.Filter(u.Services, func(service string) bool {
		isUntouched := starts.WaitsForTimer(service) || (hasFailed && starts.StayedDown(service))
		return isUntouched && !slices.ContainsFunc(u.migrations(service), func(name string) bool { return !starts.HasNotStarted(name) })
	})
}
