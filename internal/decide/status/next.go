package status

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/stranded"
)

// This file has the next steps, and the findings that bring a command of their own.

// reach says how commands reach the host.
func (r Readings) reach(call advice.Call) advice.Case {
	p := r.Plan
	return advice.Case{Node: r.Node.Name, Selector: p.Node.PartialSelector(), Call: call, Root: p.Host.UID == 0, OnDeployer: p.OnDeployer()}
}

func (r Readings) advise(s *report.Status, call advice.Call) {
	c := r.reach(call)
	c.Guests = slices.Concat(r.Plan.Assessment.LostGuests, r.Plan.Assessment.LoopingGuests)
	if s.Condition != report.Broken {
		rejected := r.rejected()
		if s.Next = rejected.Warning(); rejected.System && r.Plan.Assessment.Boots == s.Wanted {
			s.Next += " " + advice.BootsRejected
		}
		s.Commands = advice.ForOthers(c, r.Plan.Assessment.Crashing, s.Behind())
		return
	}
	c.Log = s.FailedLog()
	c.Losses = r.Downgrades.Losses
	if f := s.Failure; f != nil {
		c.Cause.Kind = cause.Stored(f.Cause)
		if step, isInMap := r.Plan.Step(f.Step); isInMap && step.Acts() {
			c.FailedStep = f.Step
		}
	}
	next := advice.ForBroken(c, r.broken(s))
	s.Next, s.Commands = next.Next, next.Commands
}

// broken collects the facts that the advice goes by.
func (r Readings) broken(s *report.Status) advice.Broken {
	h, a := r.Plan.Host, r.Plan.Assessment
	if len(a.Stranded) == 0 {
		a.AddStranded(stranded.Evidence{Returns: stranded.Listed(r.Downgrades.Made)})
	}
	isOutdated := slices.ContainsFunc(s.Findings, func(f report.Finding) bool { return f.Condition == report.Outdated })
	systemIsOpen := verdict.Unproven(h) || a.Failure != nil || len(h.Lists) > 0 || len(h.BootLog.Snippets) > 0
	return advice.Broken{
		Assessment:         a,
		Rejected:           r.rejected(),
		HasFlake:           r.hasFlake() && !isOutdated,
		Differs:            r.differs() || isOutdated,
		Repaired:           len(r.repaired()) > 0,
		FailedAtBoot:       len(h.BootLog.Snippets) > 0,
		Followers:          r.Trouble.Followers,
		Unfinished:         systemIsOpen || h.SecretsOpen || len(h.OpenSteps) > 0 || slices.ContainsFunc(h.Profiles, host.Profile.Unproven),
		CheckFails:         r.checkFails(),
		LacksSecrets:       len(h.SecretFacts.Missing)+len(r.lostSecrets()) > 0,
		MayNotBoot:         r.mayNotBoot(),
		WantsDefault:       s.Wanted == h.Profile,
		PendingKernel:      verdict.HasKernelParts(h.RebootPending),
		BeforeEdit:         r.beforeEdit(),
		Frozen:             h.Freeze != nil,
		RollbackDowngrades: len(r.Downgrades.ByRollback) > 0,
	}
}

func (r Readings) checkFails() bool {
	return slices.ContainsFunc(drift.Differing(r.Beside), func(item drift.Item) bool { return item.ClosedBy == "" && !r.isUndeployed(item) })
}

// repaired names what has failed in the last deploy and works by now; empty unless all of the host's services run.
func (r Readings) repaired() []string {
	h, a := r.Plan.Host, r.Plan.Assessment
	if a.Failure == nil || a.StillFails || len(a.Failed)+len(a.Crashing) > 0 || h.UnitsUnread != "" || r.checkFails() {
		return nil
	}
	down := slices.Concat(h.FailedUnits, h.Units.Names(func(u host.Unit) bool { return u.Active == "inactive" }))
	passes := func(item drift.Item) bool {
		return item.Step != "" && item.Step == a.Failure.Step && item.State == drift.Same
	}
	if slices.ContainsFunc(r.Beside, func(part drift.Part) bool { return slices.ContainsFunc(part.Items, passes) }) {
		return []string{a.Failure.Step}
	}
	if len(lists.Intersect(a.Failure.Units, down)) > 0 {
		return nil
	}
	return a.Failure.Units
}

// findStopped adds the wanted services that somebody has stopped. No command starts them, because they may have had a reason.
func (r Readings) findStopped(s *report.Status) {
	named := slices.Concat(r.Plan.Assessment.Damage.Units(), r.Trouble.Followers)
	findNamed(s, report.Fine, "stopped, maybe on purpose: ", lists.Without(verdict.StoppedByHand(s.Host, r.Node.Ignores), named))
}

// findStale adds the stale services, and the command that restarts them. Only a daemon with an old secret is drift.
func (r Readings) findStale(s *report.Status, call advice.Call) {
	daemons := host.Host{Stale: slices.DeleteFunc(slices.Clone(s.Stale), func(in host.Input) bool { return !in.IsOldSecretInUse() })}
	others := host.Host{Stale: slices.DeleteFunc(slices.Clone(s.Stale), host.Input.IsOldSecretInUse), StaleUnread: s.StaleUnread}
	s.Drift = append(daemons.StaleNotes(), s.Drift...)
	for _, note := range daemons.StaleNotes() {
		s.Find(report.Drifted, note)
	}
	for _, note := range others.StaleNotes() {
		s.Find(report.Fine, note)
	}
	s.Commands = append(s.Commands, advice.Restart(r.reach(call), s.Stale.ToRestartByHand())...)
}
