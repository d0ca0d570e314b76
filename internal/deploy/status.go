package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/status"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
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
	wanted := node.Toplevel.String()
	node.DuringReboot = nil // status doesn't read the secrets of these steps
	w.entry.system = ask + probe.ObserveAll(wanted, probe.WithUnitChanges(), probe.WithStoppedServices(wanted), probe.WithMissingSecrets(), probe.WithTimer(), probe.WithContainers())
	r := status.Readings{Node: w.job.Node}
	r.Time, r.Seconds = w.visit(ctx, func() {
		r.Notes = slices.Concat(w.Record.Notes().Whole(), w.Log.Warnings)
		if w.Record.End() == nil {
			w.examine(ctx, &r, node)
		}
	})
	return func() report.Status {
		if w.Record.End() != nil || !w.claimLate(&r.Notes) {
			r.Verdict, r.Reason = w.wholeOutcome()
			r.Next = w.judge(advice.Call{}).Next
		}
		return status.Judge(r, w.tools.Call)
	}
}

// examine takes the readings that follow the probe. Each may depend on those before it.
func (w Visit) examine(ctx context.Context, r *status.Readings, node nodemap.Node) {
	if w.system != nil {
		w.system.RecheckReloads(ctx)
	}
	r.Plan = w.Record.Plan()
	r.SecretsUnread = w.tools.Vault.Lacks(node.Sources())
	r.KnowsAllSecrets = w.knowsAllSecrets(r.Plan.Host)
	if r.SecretsUnread {
		node = w.withoutUnreadSecrets(node)
	}
	r.Beside = w.steps.beside(ctx, node.PuttingAs(r.Plan.Host.Account))
	if inputs := r.TroubleInputs(); inputs != nil && w.Session.Alive() {
		*r = r.WithTrouble(w.askForCause(ctx, hostScripts.Program("trouble.sh", inputs).String()), w.Redact)
	}
	if suspicion := r.Suspicion(); len(suspicion.Units) > 0 && w.tools.Nodes != nil && w.Session.Alive() {
		*r = r.WithEdits(w.findEdits(ctx, suspicion))
	}
	for _, deployed := range r.OtherDeploys() {
		if git := w.tools.Checkout; git != nil && git.Lacks(ctx, deployed) {
			r.LackedCommits = append(r.LackedCommits, deployed.Revision.Commit)
		}
	}
	if units := r.UnitsToExplain(); len(units) > 0 && w.Session.Alive() {
		r.Journal = diagnosis.Failures(units, w.askForCause(ctx, diagnosis.JournalScript(units, "", 0)), w.Redact)
	}
	if len(r.OutdatedProfiles()) > 0 && w.Session.Alive() {
		histories, _ := w.Session.Read(ctx, session.Reading(w.profiles.Reading(true)+probe.WithoutSystem)) // only a warning depends on them
		r.ProfileHistories = histories.State
	}
	if move, due := r.UntriedBoot(); due && w.tools.Nodes != nil {
		r.Boot = w.inspect(ctx, []upgrades.Move{move}, quickSearch(statusDangerLimit))
	}
	r.Downgrades = w.downgradesOf(ctx, r.Returns(), true)
	if toplevels := r.SystemsToSurvey(); toplevels != nil {
		r.Moves = w.surveyMoves(ctx, toplevels...)
	}
}

// findEdits finds the systems that have last changed some units. It makes no new connection.
func (w Visit) findEdits(ctx context.Context, s status.Suspicion) status.Edits {
	ctx, cancel := context.WithTimeout(ctx, historyLimit)
	defer cancel()
	var systems map[string]*system.System
	read := func(toplevels ...string) (err error) {
		systems, err = w.readSystems(ctx, reading{limit: historyLimit, asksHost: true, copied: true}, toplevels...)
		return err
	}
	return s.Search(read, func(before, after, unit string) bool { return system.Edits(systems[before], systems[after], unit) })
}

// withoutUnreadSecrets leaves out what can't be compared without the secrets.
func (w Visit) withoutUnreadSecrets(node nodemap.Node) nodemap.Node {
	needsSecret := func(step nodemap.Step) bool { return step.Put != nil && w.tools.Vault.Lacks(step.Put.Text.Secrets()) }
	node.Before = slices.DeleteFunc(slices.Clone(node.Before), needsSecret)
	node.After = slices.DeleteFunc(slices.Clone(node.After), needsSecret)
	node.Secrets = nil
	return node
}

// knowsAllSecrets reports whether this run has read the secrets that the host's services may have logged. It hasn't with
// --no-secrets or --untrusted, or without the map that has them.
func (w Visit) knowsAllSecrets(h host.Host) bool {
	node := w.job.Node
	node.DuringReboot = nil
	hasOtherMap := len(node.Secrets) == 0 && len(h.SecretFacts.Present) > 0
	return len(node.LeftOut) == 0 && !hasOtherMap && !w.tools.Vault.Lacks(node.Sources())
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
	for i, content := range s.contents(ctx, files) {
		items[i].Diff = drift.Diff(items[i].File, node.Name, content.Found, content.Wanted)
	}
	return parts
}
