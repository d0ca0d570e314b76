package job

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file says which deploys a freeze refuses.

// ObeysFreeze reports whether a freeze would keep this job from changing its host. Rollbacks and secrets are meant for an incident.
// A deploy that has begun to change the host finishes, and so does one that a step of it has started.
func (p *Plan) ObeysFreeze() bool {
	hasBegun := p.Holds || p.PassedFreeze || p.Nested
	return p.Policy.ObeysFreeze && !hasBegun
}

// IsFrozen reports whether the host has a freeze that this job must obey.
func (p *Plan) IsFrozen() bool { return p.Host.Freeze != nil && p.ObeysFreeze() }

// FreezeRefusal is the end of a deploy that is about to change the host; nil unless that is frozen.
func (p *Plan) FreezeRefusal() *verdict.Decision {
	if !p.IsFrozen() {
		return nil
	}
	return RefusalBy(p.Host.Freeze)
}

// RefusalBy is the end of a deploy that obeys this freeze; nil without one.
func RefusalBy(freeze *host.Freeze) *verdict.Decision {
	if freeze == nil {
		return nil
	}
	return refuses(describeFreeze(freeze), cause.Frozen)
}

func (p *Plan) freezeNote() string {
	if p.Host.Freeze == nil {
		return ""
	}
	return describeFreeze(p.Host.Freeze)
}

func describeFreeze(freeze *host.Freeze) string { return "the host was " + freeze.String() }

// changesFrozenHost refuses a deploy whose probe shows that it would change a frozen host. Whether the steps of an up-to-date host
// would act is only known after their checks; see [Plan.Unmet].
func (p *Plan) changesFrozenHost() *verdict.Decision {
	if p.AsWanted != "" && !p.Secrets.Due && !p.StaleDue() && !p.maintainsBoot() {
		return nil
	}
	return p.FreezeRefusal()
}

// anyActs reports whether one of these steps would act.
func (p *Plan) anyActs(foreseen []steps.Planned) bool {
	return slices.ContainsFunc(foreseen, func(s steps.Planned) bool {
		step, _ := p.Step(s.Name)
		return s.State == steps.Runs && step.Acts()
	})
}

// withoutRoutineEntry leaves out the boot entry that every deploy writes again where the boot loader can't be read, so that
// a frozen host of that kind can count as up to date.
func withoutRoutineEntry(differences []verdict.Difference) []verdict.Difference {
	return slices.DeleteFunc(differences, func(d verdict.Difference) bool { return d.Kind == verdict.EntryUnreadable })
}

// WantedFreeze is what the verb freeze should leave on the host; nil to lift it. Without a reason, an earlier freeze stays as it is.
func (p *Plan) WantedFreeze(lift bool, reason string, now time.Time) *host.Freeze {
	switch earlier := p.Host.Freeze; {
	case lift:
		return nil
	case reason == "" && earlier != nil && !earlier.Unreadable:
		return earlier
	}
	return &host.Freeze{By: p.deployer(), Time: now.UTC().Truncate(time.Second), Reason: reason}
}
