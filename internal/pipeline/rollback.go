package pipeline

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// This file gives a rollback what the reports know. A report only ever selects nodes of the map by their names, so
// addresses, logins and pins are always the map's.

// LastDeploy returns the newest deploy that has changed a host. A retry gets the name of the run that it has continued.
func (h History) LastDeploy() history.Run {
	run := h.findDeploy(func(history.Run) bool { return true })
	run.Name = run.ID()
	return run
}

// ChangedBy returns what a run and its retries did to each host that they have or may have changed, by node.
func (h History) ChangedBy(run history.Run) map[string]rollback.PastDeploy {
	all := map[string]rollback.PastDeploy{}
	for attempt := range h.runs {
		if attempt.ID() != run.Name {
			continue
		}
		for node, past := range attempt.Changed() {
			for part, later := range all[node].Parts {
				if earlier, twice := past.Parts[part]; twice {
					later.ID = run.Name
					later.From = earlier.From
				}
				past.Parts[part] = later
			}
			past.Secrets = slices.Compact(slices.Sorted(slices.Values(slices.Concat(past.Secrets, all[node].Secrets))))
			all[node] = past
		}
	}
	if len(all) == 0 { // it is a single retry, or its report is from elsewhere
		return run.Changed()
	}
	return all
}

func (h History) findDeploy(fits func(history.Run) bool) history.Run {
	for run := range h.runs {
		if fits(run) && run.IsDeploy() && len(run.Changed()) > 0 {
			return run
		}
	}
	return history.Run{}
}

// selectChanged narrows the selection to the systems and profiles that the run of --run has changed. A bare --run also keeps the
// nodes that its run left alone, because they may show a newer one.
func (p *Pipeline) selectChanged(ctx context.Context, r *flake.Request) error {
	if !p.Select.Undo.HasReport() { // then every selected host is asked
		return nil
	}
	changed := p.Past.History.ChangedBy(*p.Select.Undo)
	recorded := slices.Sorted(maps.Keys(changed))
	m, err := p.peekAtMap(ctx, *r, nil, recorded)
	if err != nil {
		return err
	}
	var selectors, bystanders []nodemap.Selector
	var known []string
	asksOthers := p.Select.UndoesLast && p.Select.TargetHost == nil && !p.Select.ThisMachine
	firstTry := p.Past.History.findDeploy(func(run history.Run) bool { return run.Name == p.Select.Undo.Name })
	results := append(firstTry.EveryResult(), p.Select.Undo.EveryResult()...)
	for _, n := range m.Nodes {
		untouched := func(part string) bool {
			_, ok := changed[n.Name].Parts[part]
			return !ok
		}
		if len(slices.DeleteFunc(slices.Clone(n.Parts()), untouched)) > 0 {
			known = append(known, n.Name)
		}
		leftAlone := func(r report.Result) bool {
			return r.Node == n.Name && (r.Verdict == verdict.Unchanged || r.Verdict == verdict.NotStarted)
		}
		if asksOthers && n.Selected && changed[n.Name].Parts == nil && slices.ContainsFunc(results, leftAlone) {
			bystanders = append(bystanders, n.Selectors()...)
		}
		// The run has named its manual nodes already.
		if !n.Selected && !n.Withheld {
			continue
		}
		for _, part := range slices.DeleteFunc(n.SelectedParts(), untouched) {
			selectors = append(selectors, nodemap.SelectorOf(n.Name, part))
		}
	}
	gone := slices.DeleteFunc(slices.Clone(recorded), func(name string) bool { return slices.Contains(known, name) })
	switch {
	case len(selectors) == 0:
		return fmt.Errorf("--run: the run %s changed none of the selected nodes of %s; it changed %s", p.Select.Undo.Name, m.Ref, report.Some(recorded))
	case len(gone) > 0 && r.Include == nil && p.Source.OnlyNode == "":
		return fmt.Errorf("--run: the run %s changed %s, which %s doesn't have\n  to undo it on the other hosts, add --on %s",
			p.Select.Undo.Name, report.Some(gone), m.Ref, strings.Join(known, ","))
	}
	r.Include, r.Exclude = append(selectors, bystanders...), nil
	note := fmt.Sprintf("undoing the run %s of %s", p.Select.Undo.Name, report.When(p.Select.Undo.Time))
	if p.Select.Undo.Revision.Valid() {
		note += fmt.Sprintf(", commit %.8s %s", p.Select.Undo.Revision.Commit, p.Select.Undo.Subject)
	}
	p.notes = append(p.notes, note+", which changed "+report.Some(recorded))
	return nil
}

// ContinuedBy returns the name of the deploy that a run has retried or brought to more hosts, and the nodes that only that one changed.
func (h History) ContinuedBy(run history.Run) (name string, nodes []string) {
	before := h.findDeploy(func(r history.Run) bool { return r.Time.Before(run.Time) && r.ID() != run.Name })
	retried := run.Retry && run.RunID != run.Name && slices.ContainsFunc(before.EveryResult(), func(r report.Result) bool {
		return !r.Verdict.Good() && slices.Contains(run.Nodes, r.Node)
	})
	if !retried && !run.SameRevision(before) {
		return "", nil
	}
	changed := h.ChangedBy(run)
	return before.Name, slices.DeleteFunc(slices.Sorted(maps.Keys(before.Changed())), func(node string) bool { return changed[node].Parts != nil })
}

// prepareRollback works out what a rollback knows before it asks the hosts.
func (p *Pipeline) prepareRollback(ctx context.Context) error {
	p.Rollback = &rollback.Request{
		To: p.Back.Generation, TakeOver: p.Back.TakeOver, Started: p.Past.Started, NoMap: p.Source.OnlyNode != "", Retried: map[string]int{},
		CanaryGiven: slices.Contains(p.Pace.Given, "canary"), MaxFailuresGiven: slices.Contains(p.Pace.Given, "max-failures"),
	}
	if p.Back.Commit != "" {
		return p.resolveCommit(ctx)
	}
	if p.Select.Undo != nil {
		p.Rollback.Undo = p.Past.History.ChangedBy(*p.Select.Undo)
		for _, n := range p.Nodes {
			if p.Select.Undo.HasReport() && !p.Source.Combined && p.Rollback.Undo[n.Name].Parts == nil {
				p.bystanders = append(p.bystanders, n)
				p.leftOut = append(p.leftOut, n.Name)
			}
		}
		p.Nodes = slices.DeleteFunc(p.Nodes, func(n nodemap.Node) bool { return slices.Contains(p.leftOut, n.Name) })
		if p.Select.UndoesLast || !p.Select.Undo.HasReport() {
			p.Rollback.Evidence.Given = &lastchange.Attempt{ID: p.Select.Undo.Name, Time: p.Select.Undo.Time}
		}
		return nil
	}
	for _, n := range p.Nodes {
		p.Rollback.Retried[n.Name] = history.Target(p.retried, n.Name)
		named := n.Named || n.Combined || p.Select.ThisMachine || p.Select.TargetHost != nil
		// --retry-failed selects by name, so there the rollback that has failed decides.
		if i := slices.IndexFunc(p.retried, func(r history.Run) bool { return slices.Contains(r.Nodes, n.Name) }); i >= 0 {
			failed := p.retried[i]
			if failed.Undoes != "" {
				return UsageError{fmt.Errorf("--retry-failed: the last rollback of %s was to undo the run %s; repeat it with --run, which skips the hosts that are done", n.Name, failed.Undoes)}
			}
			if failed.ToCommit != "" && p.Back.Generation == 0 {
				return UsageError{fmt.Errorf("--retry-failed: the last rollback of %s was to a commit; add --to %.12s", n.Name, failed.ToCommit)}
			}
			named = !slices.Contains(failed.Missed, n.Name)
			p.Rollback.Evidence.Retried = failed.Surveyed
		}
		if !named && p.Back.Generation == 0 {
			p.Rollback.Unnamed = append(p.Rollback.Unnamed, n.Name)
		}
	}
	if len(p.Rollback.Unnamed) > 0 {
		last := p.Past.History.LastDeploy()
		p.Rollback.LastDeploy = last.AsDeploys(p.Past.History.ChangedBy(last))
		p.Rollback.Evidence.Attempt = history.LastAttempt(p.Past.History.runs)
		if marked := p.Past.History.unreportedAttempt(); marked != nil && len(p.Rollback.Evidence.Retried) == 0 {
			p.Rollback.Evidence.Attempt = marked
		}
	}
	return nil
}

// unreportedAttempt returns the failed deploy of the newest mark, unless the reports show that deploy or a later one.
func (h History) unreportedAttempt() (attempt *lastchange.Attempt) {
	known := h.LastDeploy().Time
	if reported := history.LastAttempt(h.runs); reported != nil && reported.Time.After(known) {
		known = reported.Time
	}
	for _, path := range h.attemptMarks {
		if mark, err := os.Lstat(path); err == nil && mark.ModTime().After(known) {
			known = mark.ModTime()
			attempt = &lastchange.Attempt{ID: mark.Name(), Time: known}
		}
	}
	return attempt
}

// askBystanders looks for a newer run on their hosts. It needs no password, and a host that it can't read fails nothing.
func (p *Pipeline) askBystanders(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	reader := p.newFleet()
	reader.Emit = func(report.Record) {}
	reader.Identities, _ = p.identifyAll(ctx, p.bystanders) // a node without an identity stays unread
	if unread := reader.Consult(ctx, p.bystanders); len(unread) > 0 {
		p.Say("note: could not look for a newer run on %s", report.Some(unread))
	}
	return nil
}
