package job

import (
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/freeze"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/secrets"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file lists the reasons to leave a host alone: [Job.Foregone] has those that need no host, and the two tables below those
// that its probe shows. Package session refuses the wrong machine, and [Plan.Unmet] and [Plan.movedSincePlan] compare a host with
// the requirements of steps and with a saved plan.

// refusal is a check that ends a deploy. It applies to every goal that contacts a host, also to secrets, except for those that it names.
// It also applies to a rollback unless its check lets that pass. Plan.System is empty in a rollback, for secrets alone and before the build.
type refusal struct {
	check  func(*Plan) *verdict.Decision
	except []Goal
}

// hostRefusals come first, because the rest of the plan needs a usable host and a system. In each table, the first that applies counts.
var hostRefusals = []refusal{
	{check: (*Plan).unusableHost},
	{check: func(p *Plan) *verdict.Decision { return p.Rollbacks.SystemRefusal(p.Host.Chosen, p.Host.Valid) }},
	{check: (*Plan).unfitForSecrets},
}

// planRefusals can ask the whole plan. They are checked again when a system that was built on the host has been read.
var planRefusals = []refusal{
	{check: (*Plan).namesake},
	{check: (*Plan).changesFrozenHost},
	{check: secretsCheck(func(s *secrets.Plan) secrets.Check { return s.UselessRollback })},
	{check: func(p *Plan) *verdict.Decision {
		notes, refusal := p.Colleagues.Check()
		p.Notes = append(p.Notes, notes...)
		return refusal
	}},
	{check: secretsCheck(func(s *secrets.Plan) secrets.Check { return s.Overwrite })},
	{check: (*Plan).admitProfiles, except: []Goal{GoalSecrets}},
	{check: (*Plan).missingSpecialisation},
	{check: (*Plan).otherPlatform},
	{check: secretsCheck(func(s *secrets.Plan) secrets.Check { return s.Supply })},
	{check: func(p *Plan) *verdict.Decision { return p.Reboot.Refusal() }},
	{check: func(p *Plan) *verdict.Decision { return p.Trial.Refusal() }},
	{check: func(p *Plan) *verdict.Decision { return p.Entry.Refusal }},
}

// secretsCheck makes a row of a check that package secrets has made. Its notes count only if no earlier row has refused.
func secretsCheck(choose func(*secrets.Plan) secrets.Check) func(*Plan) *verdict.Decision {
	return func(p *Plan) *verdict.Decision {
		check := choose(&p.Secrets)
		p.Notes = append(p.Notes, check.Notes...)
		return check.Refusal
	}
}

func (p *Plan) firstRefusal(table []refusal) *verdict.Decision {
	for _, r := range table {
		if slices.Contains(r.except, p.Goal) {
			continue
		}
		if end := r.check(p); end != nil {
			return end
		}
	}
	return nil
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

// changesFrozenHost refuses what the probe shows to be due. Steps follow in [Plan.Unmet].
func (p *Plan) changesFrozenHost() *verdict.Decision {
	return p.Freeze.Refusal(freeze.Due{System: !p.IsUpToDate, Secrets: p.Secrets.Due, Restarts: p.Stale.IsDue, BootMaintenance: p.maintainsBoot()})
}

func (p *Plan) missingSpecialisation() *verdict.Decision {
	if p.Variant.Missing == nil {
		return nil
	}
	return refuses(p.Variant.Missing.Error(), cause.NoSpecialisation)
}

func (p *Plan) otherPlatform() *verdict.Decision {
	if p.Host.CanRun(p.System.Platform) {
		return nil
	}
	return refuses(fmt.Sprintf("the system is for %s, but the host is %s", p.System.Platform, p.Host.Machine), cause.OtherPlatform)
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
		return refuses(refusal, cause.Unhonoured)
	case takesSteps && j.Node.PutAmongSecrets() != nil:
		return refuses(j.Node.PutAmongSecrets().Error(), cause.Unhonoured)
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

func refuses[T string | message.Text](reason T, kind cause.Kind) *verdict.Decision {
	return &verdict.Decision{Verdict: verdict.Refused, Reason: message.Of(reason), Cause: cause.Cause{Kind: kind}}
}
