package status

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the next steps, and the findings that bring a command of their own.

// reach says how commands reach the host.
func (r Readings) reach(call advice.Call) advice.Case {
	p := r.Plan
	return advice.Case{Node: r.Node.Name, Selector: p.Node.PartialSelector(), Call: call, Root: p.Host.UID == 0, OnDeployer: p.OnDeployer()}
}

func (r Readings) advise(s *report.Status, call advice.Call) {
	c := r.reach(call)
	if s.Condition != report.Broken {
		rejected := r.rejected()
		if s.Next = rejected.Warning(); rejected.System && r.Plan.Assessment.Boots == s.Wanted {
			s.Next += " " + advice.BootsRejected
		}
		s.Commands = advice.ForRestarting(c, r.Plan.Assessment.Crashing)
		return
	}
	c.Log = s.FailedLog()
	if f := s.Failure; f != nil {
		c.Cause.Kind = cause.Stored(f.Cause)
		if _, isInMap := r.Plan.Step(f.Step); isInMap {
			c.FailedStep = f.Step
		}
	}
	next := advice.ForBroken(c, r.broken(s))
	s.Next, s.Commands = next.Next, next.Commands
}

// broken collects the facts that the advice goes by.
func (r Readings) broken(s *report.Status) advice.Broken {
	h, a := r.Plan.Host, r.Plan.Assessment
	hasSecret := func(state host.SecretState) bool {
		return slices.ContainsFunc(h.Secrets, func(secret host.Secret) bool { return secret.State == state })
	}
	runsWanted := s.Wanted == h.BaseOf(h.Running)
	systemIsOpen := verdict.Unproven(h) || a.Failure != nil || len(h.Lists) > 0
	return advice.Broken{
		Assessment:         a,
		Rejected:           r.rejected(),
		HasFix:             (s.Wanted != "" && !runsWanted) || hasSecret(host.SecretChanged),
		Unfinished:         systemIsOpen || h.SecretsOpen || len(h.OpenSteps) > 0 || slices.ContainsFunc(h.Profiles, host.Profile.Unproven),
		DeployHelps:        applyHelps(s),
		CheckFails:         slices.ContainsFunc(drift.Differing(s.Beside), func(item drift.Item) bool { return item.ClosedBy == "" }),
		LacksSecrets:       len(h.SecretFacts.Missing) > 0 || hasSecret(host.SecretMissing),
		MayNotBoot:         r.mayNotBoot(),
		WantsDefault:       s.Wanted == h.Profile,
		PendingKernel:      runsWanted && verdict.HasKernelParts(h.RebootPending),
		RollbackDowngrades: len(r.Downgrades.ByRollback) > 0,
	}
}

// findStopped adds the wanted services that somebody has stopped, and the command that starts them.
func (r Readings) findStopped(s *report.Status, call advice.Call) {
	a := r.Plan.Assessment
	stopped := verdict.StoppedByHand(s.Host, func(unit string) bool { return r.Node.Ignores(unit) || slices.Contains(a.Damage.Units(), unit) })
	if len(stopped) == 0 {
		return
	}
	s.Find(report.Fine, verdict.WantedButStopped+strings.Join(stopped, ", "))
	if !a.StillFails { // otherwise they may need what has failed, and its repair starts them anyway
		s.Commands = append(s.Commands, advice.Start(r.reach(call), stopped)...)
	}
}

// findStale adds the stale services, and the command that restarts them.
func (r Readings) findStale(s *report.Status, call advice.Call) {
	for _, note := range s.StaleNotes() {
		s.Find(report.Fine, note)
	}
	s.Commands = append(s.Commands, advice.Restart(r.reach(call), s.Stale.ToRestartByHand())...)
}

// findInContainers adds the failed units inside NixOS containers, and the commands for their logs. They don't change the host's condition.
func (r Readings) findInContainers(s *report.Status, call advice.Call) {
	for _, u := range s.Units {
		if u.Inside == nil || u.Inside.Trouble() == "" {
			continue
		}
		s.Find(report.Fine, u.Inside.Trouble())
		s.Commands = append(s.Commands, advice.ContainerLogs(r.reach(call), *u.Inside)...)
	}
}

// applyHelps reports whether the host differs from the flake in something that a deploy would repair.
func applyHelps(s *report.Status) bool {
	repairable := len(s.Drift)
	for _, item := range drift.Differing(s.Beside) {
		if item.State == drift.Unread || item.ClosedBy != drift.Apply {
			repairable--
		}
	}
	return repairable > 0
}
