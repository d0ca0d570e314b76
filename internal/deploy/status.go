package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/action"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Status asks the host what it runs and boots. Call the returned function when all hosts have answered.
func (w Visit) Status(ctx context.Context) func() report.Status {
	node, ask := w.job.Node, ""
	if node.EvalError != "" || node.Refusal(true) != "" && len(node.Payload()) == 0 {
		w.Record.Add(record.Foregone{Decision: w.job.Foregone(job.Preamble{})})
	} else if w.job.LeavesSecrets() {
		node.Secrets = nil
	} else if set, err := placement.New(node, w.tools.Vault); err == nil { // those that apply would refuse are not compared
		ask = set.Ask()
	} else {
		ask = placement.AskMissing(node)
	}
	blank := report.Status{Node: node.Name, Wanted: node.Toplevel.String(), Host: host.New(), Drift: []string{}, Runs: []string{}, LeftOut: node.LeftOut}
	s := blank
	node.DuringReboot = nil // status doesn't read the secrets of these steps
	w.entry.system = ask + probe.ObserveAll(s.Wanted, probe.WithUnitChanges(), probe.WithStoppedServices(s.Wanted), probe.WithMissingSecrets(), probe.WithTimer())
	at, seconds := w.visit(ctx, func() {
		if s.Notes = slices.Concat(w.Record.Notes(), w.Log.Warnings); w.Record.End() == nil {
			w.examine(ctx, &s, node)
		}
	})
	return func() report.Status {
		if w.Record.End() == nil && !w.claimLate(&s.Notes) {
			blank.Notes = s.Notes
			s = blank
		}
		s.Time, s.Seconds = at, seconds
		s.Verdict, s.Reason = w.outcome()
		if s.Verdict != "" {
			s.Next = w.judge(advice.Call{}).Next
		}
		return s
	}
}

// examine compares a host that has answered with its node, and adds the next steps.
func (w Visit) examine(ctx context.Context, s *report.Status, node nodemap.Node) {
	plan := w.Record.Plan()
	describe(s, plan)
	s.SecretsUnread = w.tools.Vault.Lacks(node.Sources())
	if s.SecretsUnread { // the output of a check, or a file's diff, could show a secret that we can't hide
		s.Notes = append(s.Notes, "secrets and steps were not compared, because a secret can't be read")
		if missing := s.SecretFacts.Missing; len(missing) > 0 {
			s.Notes = append(s.Notes, "the host lacks "+report.Some(missing)+"; run deploy-ssh secrets on a machine that can read the values")
		}
	} else {
		s.Beside = w.steps.beside(ctx, node.PuttingAs(plan.Host.Account))
		for _, item := range drift.Differing(s.Beside) {
			s.Drift = append(s.Drift, item.Sentence())
		}
		findBeside(s)
	}
	mayNotBoot := w.findBootDangers(ctx, s)
	if s.Condition == report.Broken {
		next := nextSteps(s, plan, w.tools.Call, mayNotBoot)
		s.Next, s.Commands = strings.TrimSpace(next.Next), next.Commands
	} else if s.Condition == report.Outdated && plan.Assessment.HasLeft(s.Host, s.Wanted) {
		s.Next = advice.FixTheFlake
	}
	w.findDowngrades(ctx, s)
	w.findStopped(s)
	w.findStale(s)
	w.findInContainers(s)
}

// nextSteps returns the advice for a broken host.
func nextSteps(s *report.Status, p *job.Plan, call advice.Call, mayNotBoot bool) advice.Advice {
	c := advice.Case{Node: s.Node, Selector: p.Node.PartialSelector(), Call: call, Root: s.UID == 0, OnDeployer: p.OnDeployer()}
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

// findStopped adds the wanted services that somebody has stopped, and the command that starts them. A deploy stops some for a moment.
func (w Visit) findStopped(s *report.Status) {
	damaged := w.Record.Plan().Assessment.Damage.Units()
	stopped := verdict.StoppedByHand(s.Host, func(unit string) bool { return w.job.Node.Ignores(unit) || slices.Contains(damaged, unit) })
	if len(stopped) == 0 || s.Condition == report.Deploying {
		return
	}
	s.Find(report.Fine, verdict.WantedButStopped+strings.Join(stopped, ", "))
	if w.Record.Plan().Assessment.StillFails { // they may need what has failed, and its repair starts them anyway
		return
	}
	s.Commands = append(s.Commands, advice.Start(advice.Case{Node: s.Node, Call: w.tools.Call, Root: s.UID == 0}, stopped)...)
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

// deployUnderWay stands for the steps and secrets that a deploy has not finished yet.
const deployUnderWay = "a deploy is under way"

// describe fills in the host as probed, and how it differs from what is wanted.
func describe(s *report.Status, p *job.Plan) {
	h := p.Host
	s.Host, s.Condition = h, report.Fine
	s.BrokenUnits = p.Assessment.Failed
	if !p.Assessment.RebootHelps {
		s.RebootPending = []string{}
	}
	for _, r := range h.Runs {
		if r.State == "confirmed" {
			continue // a way back that was not needed is no news
		}
		s.Runs = append(s.Runs, fmt.Sprintf("%s %s: %s", r.ID, r.Name, r.Describe()))
		// Their names begin with the time, so the last one of the list is the last run.
		s.LastRun = &r
	}
	runs, boots := h.Running, h.BaseOf(h.Running) // without an evaluation any base will do
	if s.Wanted != "" {
		v := verdict.Choose(verdict.Wish{Base: s.Wanted, Offered: h.SpecialisationsOfWanted(s.Wanted), Asked: p.Settings.Specialisation}, h)
		if runs, boots, s.WantedSpecialisation = v.System, s.Wanted, v.Name; v.Refusal != "" {
			s.Notes = append(s.Notes, v.Refusal)
		}
	}
	differences := verdict.Drift(verdict.Differences(runs, boots, h))
	for _, difference := range differences {
		switch {
		case difference.Kind == verdict.SecretsDiffer: // each of them is named
		case (difference.Kind == verdict.StepsOpen || difference.Kind == verdict.SecretsOpen) && holder(p) != nil:
			if !slices.Contains(s.Drift, deployUnderWay) {
				s.Drift = append(s.Drift, deployUnderWay)
			}
		default:
			s.Drift = append(s.Drift, difference.String())
		}
	}
	findDeploy(s, p)
	findUnits(s, p)
	findOpenSteps(s, p)
	findFailure(s, p.Assessment)
	findBoot(s, p.Assessment)
	findSystem(s, p.Assessment, differences)
	findProfiles(s, p)
	if h.LacksSecrets() && h.Running == runs { // another system may not have had any
		s.Notes = append(s.Notes, "the host has none of its secrets, as after a reboot; deploy-ssh secrets places them without a deploy")
	}
	if why := job.Lacking(p.Undeclared(h.Needs.Missing)); why != "" && !p.NoSecrets {
		s.Drift = append(s.Drift, why)
		findFault(s, "lacks secrets that its services need")
	}
}

// beside compares what belongs beside the host's system with what is there. It reads the content only of files that differ.
func (s *stepper) beside(ctx context.Context, node nodemap.Node) []drift.Part {
	seen, lasting := map[string]steps.Seen{}, drift.Lasting(node)
	if err := s.inquire(ctx, seen, agenda{guards: lasting, checks: lasting, copied: true}); err != nil {
		for _, step := range lasting {
			seen[step.Name] = steps.Seen{Check: &steps.Answer{Err: fmt.Errorf("its check could not be read: %w", err)}}
		}
	}
	parts := drift.Compare(node, seen, s.Record.Plan().Host.Secrets)
	var items []*drift.Item
	var files []nodemap.Put
	for _, part := range parts {
		for i := range part.Items {
			if item := &part.Items[i]; item.OtherContent() {
				step, _ := s.Record.Plan().Step(item.Step)
				items, files = append(items, item), append(files, *step.Put)
			}
		}
	}
	if len(files) == 0 {
		return parts
	}
	var contents []action.Content
	err := s.Session.Retry(ctx, func() (err error) {
		contents, err = s.actor(action.Actor{}).Contents(ctx, files)
		return err
	})
	if err != nil {
		return parts // they differ, and it is not known how
	}
	for i, item := range items {
		item.Diff = drift.Diff(item.File, node.Name, contents[i].Found, contents[i].Wanted)
	}
	return parts
}
