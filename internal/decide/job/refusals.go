package job

import (
	"fmt"

	"cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/freeze"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file lists the reasons to leave a host alone: [Job.Foregone] has those that need no host, and the two lists below those
// that its probe shows. Package session refuses the wrong machine, and [Plan.Unmet] and [Plan.movedSincePlan] compare a host with
// the requirements of steps and with a saved plan.

// hostRefusal comes first, because the rest of the plan needs a usable host and a system.
func (p *Plan) hostRefusal() *verdict.Decision {
	return cmp.Or(p.unusableHost(), p.Rollbacks.SystemRefusal(p.Host.Chosen, p.Host.Valid), p.unfitForSecrets())
}

// check goes through the rules that can refuse a plan, and stops at the first that does. Each applies to every goal and to
// rollbacks, unless its subject lets those pass. They are asked again when a system that was built on the host has been read.
func (p *Plan) check() (all verdict.Check) {
	// Whether steps would act on a frozen host shows later, in [Plan.Unmet].
	due := freeze.Due{System: !p.IsUpToDate, Secrets: p.Secrets.Due, Restarts: p.Stale.IsDue, BootMaintenance: p.maintainsBoot()}
	for _, check := range []verdict.Check{
		{Refusal: p.namesake()},
		{Refusal: p.Freeze.Refusal(due)},
		p.Secrets.UselessRollback,
		p.Colleagues.Check(),
		p.Secrets.Overwrite,
		p.checkProfiles(),
		{Refusal: missingSpecialisation(p.Variant)},
		{Refusal: otherPlatform(p.Host, p.System)},
		p.Secrets.Supply,
		{Refusal: p.Reboot.Refusal()},
		{Refusal: p.Trial.Refusal()},
		{Refusal: p.Entry.Refusal},
	} {
		all.Notes = append(all.Notes, check.Notes...)
		all.Refusal = check.Refusal
		if all.Refusal != nil {
			break
		}
	}
	return all
}

func (p *Plan) unusableHost() *verdict.Decision {
	h := p.Host
	if p.Goal == GoalPush {
		h.UID = 0 // a trusted user may push
	}
	if err := verdict.Obstacle(h); err != nil {
		return ends(verdict.Unusable, message.EndingIn(err.Error(), h.UnitsUnread))
	}
	return nil
}

// unfitForSecrets refuses secrets alone unless the host runs a system, and keeps running it.
func (p *Plan) unfitForSecrets() *verdict.Decision {
	_, err := storepath.Parse(p.Host.Running)
	switch {
	case p.Goal != GoalSecrets || p.Node.NoSystem:
	case err != nil:
		return ends(verdict.Unusable, "the host runs no NixOS system: "+err.Error())
	case verdict.UnderWay(p.Host) && !p.hasNoSecretsToPlace(p.Host):
		return ends(verdict.Locked, "another deploy of this host is under way")
	}
	return nil
}

func missingSpecialisation(v verdict.Variant) *verdict.Decision {
	if v.Missing == nil {
		return nil
	}
	return verdict.Refuse(cause.NoSpecialisation, v.Missing.Error())
}

// otherPlatform lets a system pass that has not been read, as in a rollback and before the build.
func otherPlatform(h host.Host, s host.System) *verdict.Decision {
	if h.CanRun(s.Platform) {
		return nil
	}
	return verdict.Refuse(cause.OtherPlatform, fmt.Sprintf("the system is for %s, but the host is %s", s.Platform, h.Machine))
}

// Preamble is what a run has learned about a node before it turns to the host. Each text is empty if it doesn't apply.
type Preamble struct {
	// Unbuilt is why the system did not build, and Elsewhere says that a build host tried.
	Unbuilt   error
	Elsewhere bool
	// Offline is the error of a host that the run skips.
	Offline string
	// Outdated is why the applied plan no longer counts.
	Outdated string
	// AddressOf is an earlier node with the same address, if both would go at once: chance would decide who gets the machine.
	AddressOf string
}

// Foregone is how a node ends without being contacted; nil if it has to be.
func (j *Job) Foregone(p Preamble) *verdict.Decision {
	takesSteps := j.Policy.BringsSystem && j.Goal.ChangesHosts() && !j.NoSteps
	switch refusal := j.Node.Refusal(j.Policy.BringsSystem); {
	case j.Node.EvalError != "":
		return ends(verdict.EvalFailed, j.Node.EvalError)
	case refusal != "" && (j.Goal != GoalBuild || len(j.Node.Payload()) == 0):
		return verdict.Refuse(cause.Unhonoured, refusal)
	case takesSteps && j.Node.PutAmongSecrets() != nil:
		return verdict.Refuse(cause.Unhonoured, j.Node.PutAmongSecrets().Error())
	case p.Unbuilt != nil && !p.Elsewhere:
		return ends(verdict.BuildFailed, p.Unbuilt)
	case p.Offline != "":
		return ends(verdict.Skipped, p.Offline)
	case j.Planned[j.Node.Name].Verdict == verdict.Skipped:
		return ends(verdict.Skipped, "the host was offline when the plan was made; make a new plan for it")
	case p.Unbuilt != nil:
		return &verdict.Decision{Verdict: verdict.BuildFailed, Reason: message.Of(p.Unbuilt), Cause: cause.Of(p.Unbuilt), Notes: []string{"its build host is " + j.BuildHost}}
	case j.Goal == GoalBuild && j.BuildHost != "":
		return ends(verdict.Staged, "built on "+j.BuildHost)
	case p.Outdated != "":
		return ends(verdict.Stale, p.Outdated)
	case j.Goal == GoalBuild:
		return ends(verdict.Staged, "built")
	case j.Goal == GoalSecrets && j.Node.NoSystem:
		return ends(verdict.Unchanged, "only a NixOS system has secrets")
	case p.AddressOf != "":
		return ends(verdict.WrongHost, fmt.Sprintf("it has the same address as node %s, which comes first in the map", p.AddressOf))
	}
	return nil
}

func ends(v verdict.Verdict, reason ...any) *verdict.Decision {
	return new(v.Because(reason...))
}
