package status

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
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
	if s.Condition == report.Broken {
		next := nextSteps(s, r.Plan, r.reach(call), r.mayNotBoot())
		s.Next, s.Commands = strings.TrimSpace(next.Next), next.Commands
	} else if s.Condition == report.Outdated && r.Plan.Assessment.HasLeft(s.Host, s.Wanted) {
		s.Next = advice.FixTheFlake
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

// nextSteps returns the advice for a broken host.
func nextSteps(s *report.Status, p *job.Plan, c advice.Case, mayNotBoot bool) advice.Advice {
	c.Log = s.FailedLog()
	b := advice.Broken{Assessment: p.Assessment, MayNotBoot: mayNotBoot, LacksSecrets: len(s.SecretFacts.Missing) > 0}
	isBad := b.HasLeft(s.Host, s.Wanted) || (mayNotBoot && s.Wanted == s.Profile)
	if f := s.Failure; f != nil {
		c.Cause.Kind = cause.Stored(f.Cause)
		if _, isInMap := p.Step(f.Step); isInMap {
			c.FailedStep = f.Step
		}
	}
	b.Unfinished = applyHelps(s) && !isBad
	b.HasFix = s.Wanted != "" && s.Wanted != s.BaseOf(s.Running) && !isBad
	b.WantsBadSystem = isBad
	b.CheckFails = slices.ContainsFunc(drift.Differing(s.Beside), func(item drift.Item) bool { return item.ClosedBy == "" && item.State != drift.Unread })
	for _, secret := range s.Secrets {
		b.LacksSecrets = b.LacksSecrets || secret.State == host.SecretMissing
		b.HasFix = b.HasFix || secret.State == host.SecretChanged
	}
	return advice.ForBroken(c, b)
}

// applyHelps reports whether a deploy has something to repair, and no check fails of which the status says that apply doesn't fix it.
func applyHelps(s *report.Status) bool {
	repairable := len(s.Drift)
	for _, item := range drift.Differing(s.Beside) {
		switch {
		case item.State == drift.Unread, item.ClosedBy == drift.Change:
			repairable--
		case item.ClosedBy == "":
			return false
		}
	}
	return repairable > 0
}
