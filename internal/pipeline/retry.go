package pipeline

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// NothingToRetry ends a run with success before it contacts a host.
type NothingToRetry struct{ Notes []string }

func (e NothingToRetry) Error() string { return strings.Join(e.Notes, "\n") }

// earlierRuns returns the recorded runs that show what is left to do for the next one, the
// newest first: those of the same verb and map. Of a run with a lesser goal only the
// failures count.
func earlierRuns(d Deployer, given string, next history.Head) ([]history.Run, error) {
	dir, heads, err := Reports(d, given)
	if err != nil {
		return nil, fmt.Errorf("--retry-failed: %w", err)
	}
	same := slices.DeleteFunc(slices.Clone(heads), func(r history.Run) bool {
		return r.Verb != next.Verb || r.Map != next.Map || effect(r.Goal) != effect(next.Goal) && effect(r.Goal) != changes
	})
	if i := slices.IndexFunc(same, func(r history.Run) bool { return r.Running }); i >= 0 {
		return nil, UsageError{fmt.Errorf("--retry-failed: a run of this map is still running (report %s, started %s); wait for it to finish", same[i].Name, report.When(same[i].Time))}
	}
	runs, err := history.Load(dir, same...)
	if err != nil {
		return nil, fmt.Errorf("--retry-failed: %w", err)
	}
	if len(runs) == 0 {
		others := "there are no other reports either"
		if len(heads) > 0 {
			others = "deploy-ssh report --list shows the existing reports"
		}
		return nil, UsageError{fmt.Errorf("--retry-failed: %s has no report of an earlier %s of this map; %s", dir, next.Verb, others)}
	}
	for i, run := range runs {
		if !covers(run.Head, next) {
			runs[i] = run.LeftUndone()
		}
	}
	return runs, nil
}

// covers reports whether a successful run did all that the next one would do.
func covers(run, next history.Head) bool {
	if run.Reboot == string(nodemap.RebootAlways) {
		return true // its hosts run and boot their systems, and have booted them
	}
	// Without the flag the map may ask for any reboot, but only of a switch.
	none := next.Reboot == string(nodemap.RebootNever) || next.Reboot == "" && !job.Goal(next.Goal).Covers(job.GoalSwitch)
	return job.Goal(run.Goal).Covers(job.Goal(next.Goal)) && (none || run.Reboot == next.Reboot)
}

// changes is the effect of the goals that change hosts. Such a run has built and pushed, too.
const changes = "change"

// effect groups goals. A run that changed nothing on the hosts can't show whether they are
// as wanted, so its goal is a group of its own.
func effect(goal string) string {
	if !job.Goal(goal).ChangesHosts() {
		return goal
	}
	return changes
}

// selectFailed narrows the selection to the nodes that failed in their last recorded run. To
// find them it reads the map without its systems. The error is [NothingToRetry] if there
// are none.
func (p *Pipeline) selectFailed(ctx context.Context, r *flake.Request, systems []givenSystem) error {
	runs, err := earlierRuns(p.Deployer, p.Past.ReportDir, *p.Select.Retry)
	if err != nil {
		return err
	}
	recorded := lists.Map(history.Lasts(runs), func(last history.Last) string { return last.Node })
	m, err := p.peekAtMap(ctx, *r, systems, recorded)
	if err != nil {
		return err
	}
	failed, notes := lastFailed(history.Lasts(runs), m.Nodes)
	notes = append(notes, nodemap.WithheldNote(m.Nodes)...)
	if len(failed) == 0 {
		return NothingToRetry{append(notes, fmt.Sprintf("nothing to retry: no selected node of %s failed in its last recorded run (newest report: %s, started %s)",
			m.Ref, runs[0].Name, report.When(runs[0].Time)))}
	}
	var selectors []nodemap.Selector
	for _, n := range m.Nodes {
		if slices.Contains(failed, n.Name) {
			selectors = append(selectors, n.Selectors()...)
		}
		if !n.Named {
			p.unnamed = append(p.unnamed, n.Name)
		}
	}
	r.Include, r.Exclude, p.notes, p.retried = selectors, nil, notes, runs
	return nil
}

// peekAtMap reads the map without its systems, for a run that narrows its selection to nodes that reports mention.
func (p *Pipeline) peekAtMap(ctx context.Context, r flake.Request, systems []givenSystem, mentioned []string) (nodemap.Map, error) {
	if r.Ref == "" {
		return p.mapWithoutFlake(r, systems)
	}
	r.SettingsOnly, r.Profiles, r.Mentioned = true, false, slices.Concat(r.Mentioned, mentioned)
	flakeMap, err := p.openForTarget(ctx, r)
	if err != nil {
		return nodemap.Map{}, err
	}
	defer flakeMap.Close()
	err = flakeMap.Systems(ctx, nil) // none, and saves the map for the evaluation that follows
	return flakeMap.Map, err
}

// lastFailed returns the selected nodes whose last run failed, and notes about these and
// about the nodes that are not retried.
func lastFailed(lasts []history.Last, nodes []nodemap.Node) (failed, notes []string) {
	var again, gone, unknown []string
	for _, last := range lasts {
		if last.Good && !last.Unwatched {
			continue
		}
		text := fmt.Sprintf("%s (%s)", last.Node, cmp.Or(string(last.Verdict), "cut off"))
		if last.Unwatched {
			text = last.Node + " (its watch did not finish)"
		}
		i := slices.IndexFunc(nodes, func(n nodemap.Node) bool { return n.Name == last.Node })
		switch {
		case i < 0:
			gone = append(gone, text)
		case nodes[i].Selected:
			failed, again = append(failed, last.Node), append(again, text)
		}
	}
	for _, n := range nodes {
		if n.Selected && !slices.ContainsFunc(lasts, func(l history.Last) bool { return l.Node == n.Name }) {
			unknown = append(unknown, n.Name)
		}
	}
	note := func(text string, nodes []string) {
		if len(nodes) > 0 {
			notes = append(notes, text+report.Some(nodes))
		}
	}
	note("retrying ", again)
	note("not retrying nodes that are no longer in the map: ", gone)
	note("not retrying nodes that have no recorded run with this goal: ", unknown)
	return failed, notes
}

// runRecord names the run for its hosts. A retry of the last deploy's failures continues that run. Bringing an offline host
// up to date later doesn't, or undoing that would take the whole fleet back.
func (p *Pipeline) runRecord() *host.RunRecord {
	run := &host.RunRecord{ID: history.NameAt(p.Past.Started), By: p.source.Deployer}
	for _, revision := range p.source.Revisions {
		run.Commit = cmp.Or(run.Commit, revision.CleanCommit())
	}
	selected := names(p.Nodes)
	isRetried := func(last history.Last) bool {
		return (!last.Good || last.Unwatched) && last.Verdict != verdict.Skipped && slices.Contains(selected, last.Node)
	}
	if len(p.retried) > 0 && slices.ContainsFunc(history.Lasts(p.retried[:1]), isRetried) {
		run.Retry = run.ID
		run.ID = p.retried[0].ID()
	}
	return run
}
