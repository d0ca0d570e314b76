// Package freeze decides which jobs a host's freeze refuses, and what the verb freeze leaves on a host. It is pure.
//
// A freeze refuses a deploy that would change the host, and nothing else: a host that is up to date stays a success, and a deploy
// that has begun to change the host finishes. To refuse another kind of change, add it to [Due].
package freeze

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Input is what the rules need to know about the host and the job.
type Input struct {
	// Freeze is the host's, or nil.
	Freeze *host.Freeze
	// JobObeys is false for the jobs that people need in an incident, such as a rollback.
	JobObeys bool
	// HasBegun says that the job is past its last look for a freeze, or that a step of such a job has started it.
	HasBegun bool
}

// Plan is what a freeze means for a job.
type Plan struct {
	// Obeys says that a freeze would stop the job, so it must look for a new one right before its first change.
	Obeys bool
	// IsFrozen says that the host has a freeze, and that the job obeys it.
	IsFrozen bool

	freeze *host.Freeze
}

// Decide makes the plan.
func Decide(in Input) Plan {
	obeys := in.JobObeys && !in.HasBegun
	return Plan{Obeys: obeys, IsFrozen: obeys && in.Freeze != nil, freeze: in.Freeze}
}

// Due is what a deploy would change on the host.
type Due struct {
	// System includes the other profiles, and Restarts are those of stale services.
	System, Secrets, Restarts bool
	// BootMaintenance installs the boot loader, or removes generations or the entries of an old trial boot.
	BootMaintenance bool
	// Steps says that a step would act. On a host that is up to date, that is only known after the steps' checks, so
	// the job asks a second time then. It has changed nothing until that.
	Steps bool
}

// Refusal is the end of a deploy that would make these changes; nil if it may go on.
func (p Plan) Refusal(due Due) *verdict.Decision {
	if !p.IsFrozen || due == (Due{}) {
		return nil
	}
	return RefusalBy(p.freeze)
}

// RefusalBy is the end of a deploy that finds this freeze right before its first change; nil without a freeze.
func RefusalBy(freeze *host.Freeze) *verdict.Decision {
	if freeze == nil {
		return nil
	}
	return verdict.Refuse(cause.Frozen, describe(freeze))
}

// Notes name the host's freeze, also to a job that doesn't obey it, unless the job's refusal does that already.
func (p Plan) Notes(refusal *verdict.Decision) []string {
	isNamed := refusal != nil && refusal.Cause.Kind == cause.Frozen
	if p.freeze == nil || isNamed {
		return nil
	}
	return []string{describe(p.freeze)}
}

func describe(freeze *host.Freeze) string { return "the host was " + freeze.String() }

// Counting returns the differences from the new system that count. Where the boot loader can't be read, every deploy writes the
// boot entry again. A frozen host of that kind could never be up to date if that counted.
func (p Plan) Counting(all []verdict.Difference) []verdict.Difference {
	if !p.IsFrozen {
		return all
	}
	return slices.DeleteFunc(slices.Clone(all), func(d verdict.Difference) bool { return d.Kind == verdict.EntryUnreadable })
}

// Order is what the verb freeze asks for.
type Order struct {
	Lift   bool
	Reason string
	// Yields leaves an earlier freeze in place even for a new reason. A rollback must not replace a colleague's.
	Yields bool
	By     host.Deployer
	At     time.Time
}

// After is the freeze that the host should have after an order; nil to lift it. An order without a reason keeps an earlier freeze,
// so that its reason isn't lost.
func (p Plan) After(order Order) *host.Freeze {
	hasReadableFreeze := p.freeze != nil && !p.freeze.Unreadable
	switch {
	case order.Lift:
		return nil
	case hasReadableFreeze && (order.Reason == "" || order.Yields):
		return p.freeze
	}
	return &host.Freeze{By: order.By, Time: order.At.UTC().Truncate(time.Second), Reason: order.Reason}
}
