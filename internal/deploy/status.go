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
	w.entry.system = ask + probe.ObserveAll(s.Wanted, probe.WithUnitChanges(), probe.WithStoppedServices(s.Wanted), probe.WithMissingSecrets())
	at, seconds := w.visit(ctx, func() {
		if s.Notes = slices.Concat(w.Record.Notes(), w.Log.Warnings); w.Record.End() == nil {
			describe(&s, w.Record.Plan())
			s.SecretsUnread = w.tools.Vault.Lacks(node.Sources())
			if s.SecretsUnread { // the output of a check, or a file's diff, could show a secret that we can't hide
				s.Notes = append(s.Notes, "secrets and steps were not compared, because a secret can't be read")
				if missing := s.SecretFacts.Missing; len(missing) > 0 {
					s.Notes = append(s.Notes, "the host lacks "+report.Some(missing)+"; run deploy-ssh secrets on a machine that can read the values")
				}
				w.findBootDangers(ctx, &s)
				w.findDowngrades(ctx, &s)
				return
			}
			s.Beside = w.steps.beside(ctx, node.PuttingAs(w.Record.Plan().Host.Account))
			for _, item := range drift.Differing(s.Beside) {
				s.Drift = append(s.Drift, item.Sentence())
			}
			findBeside(&s)
			w.findBootDangers(ctx, &s)
			w.findDowngrades(ctx, &s)
		}
	})
	return func() report.Status {
		if w.Record.End() == nil && !w.claimLate(&s.Notes) {
			blank.Notes = s.Notes
			s = blank
		}
		s.Time, s.Seconds = at, seconds
		s.Verdict, s.Reason = w.outcome()
		w.advise(&s)
		w.findStopped(&s)
		w.findStale(&s)
		return s
	}
}

// advise adds the next step for a host that did not answer, or that is broken.
func (w Visit) advise(s *report.Status) {
	if s.Verdict != "" {
		s.Next = w.judge(advice.Call{}).Next
		return
	}
	if s.Condition != report.Broken {
		return
	}
	h := s.Host
	_, damaged, deaf := verdict.LastingDamage(h, w.job.Node.Ignores)
	broken := advice.Broken{
		Node: s.Node, Selector: w.job.Node.PartialSelector(), Call: w.tools.Call, Root: h.UID == 0, Sockets: deaf,
		Units:      append(slices.DeleteFunc(slices.Clone(h.FailedUnits), w.job.Node.Ignores), damaged...),
		Unfinished: applyHelps(s) && !wantsDangerousDefault(s),
	}
	broken.LacksSecrets = len(h.SecretFacts.Missing) > 0 || slices.ContainsFunc(h.Secrets, func(s host.Secret) bool { return s.State == host.SecretMissing })
	if to := rollbackToOffer(h); to.System != "" {
		broken.Back = to.Generation
		broken.Booted = leavesBootedSystem(h, to.System) && !w.Record.Plan().OnDeployer()
	}
	s.Commands = append(advice.ForBroken(broken), s.Commands...)
}

// rollbackToOffer has no system if there has been no failed deploy or boot, because nothing says then that the system is to blame.
func rollbackToOffer(h host.Host) verdict.Destination {
	history := verdict.SystemHistory(h)
	switch {
	case !verdict.Unproven(h) && history.Fates[h.Profile] == "":
		return verdict.Destination{}
	case history.Rollback.Rule == verdict.Finishes && verdict.SystemSnapshot(h).Broken: // its units would only fail again
		return history.Before(history.Rollback.System)
	}
	return history.Rollback
}

// findStopped adds the wanted services that somebody has stopped, and the command that starts them. A deploy stops some for a moment.
func (w Visit) findStopped(s *report.Status) {
	_, damaged, _ := verdict.LastingDamage(s.Host, w.job.Node.Ignores)
	stopped := verdict.StoppedByHand(s.Host, func(unit string) bool { return w.job.Node.Ignores(unit) || slices.Contains(damaged, unit) })
	if len(stopped) == 0 || s.Condition == report.Deploying {
		return
	}
	s.Find(report.Fine, verdict.WantedButStopped+strings.Join(stopped, ", "))
	s.Commands = append(s.Commands, advice.Start(advice.Case{Node: s.Node, Call: w.tools.Call, Root: s.UID == 0}, stopped)...)
}

// leavesBootedSystem reports whether a rollback to target takes a host off the system that it has booted.
func leavesBootedSystem(h host.Host, target string) bool {
	booted := h.BaseOf(h.Booted)
	return booted == h.BaseOf(h.Running) && booted != target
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
	findRejectedDefault(s)
	findSystem(s, differences)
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
