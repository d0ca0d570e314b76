package deploy

import (
	"context"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/colleagues"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file compares our revision with a host's deploy records, and updates those.

// traceReplaced asks git about the commits in the records, and after a refusal also whether pulling helps.
func (w *Worker) traceReplaced(ctx context.Context) {
	records := w.Record.Plan().ComparedRecords()
	if len(records) == 0 {
		return
	}
	w.Record.Add(w.trace(ctx, records, false))
	if end := w.Record.Plan().End; end != nil && end.Cause.Kind == cause.OthersWork {
		w.Record.Add(w.trace(ctx, records, true))
	}
}

func (w *Worker) trace(ctx context.Context, records []host.Origin, refused bool) record.Traced {
	git, ours := w.tools.Checkout, w.job.Source.Revisions[w.job.Node.Name]
	traced := record.Traced{}
	for _, theirs := range records {
		matches := map[string]verdict.Ancestry{}
		for _, match := range theirs.Matches() {
			matches[match.Commit] = git.Ancestry(ctx, ours, &host.Stamp{Revision: &match})
		}
		lineage := colleagues.Lineage{InStore: inStore(theirs.System), Ancestry: git.Ancestry(ctx, ours, theirs.Deployed), Matches: matches}
		mainWins := theirs.System != job.SecretsLineage
		if mainWins {
			lineage.ReachedMain = git.ReachedMain(ctx, ours)
		}
		lineage.CanPull = refused && git.CanPull(ctx, ours, theirs.Deployed, mainWins)
		traced[theirs.System] = lineage
	}
	return traced
}

// updateRecords follows a good deploy. It takes no lock, which another run's watch would mistake for a change of the host.
func (w *Worker) updateRecords(ctx context.Context) {
	for _, update := range w.Record.Plan().RecordUpdates(time.Now()) {
		script := remote.Script{Doing: "updating the deploy record", Text: updateScript(update)}
		if update.Profile != "" {
			script.Text = w.profiles.MatchScript(update)
		}
		err := w.Session.Retry(ctx, func() error { return w.Session.Run(ctx, script) })
		w.Note("the host could not record this revision, so a later one may be refused", err)
	}
}

func updateScript(u colleagues.Update) string {
	action := "add"
	if u.Replaces {
		action = "replace"
	}
	return hostScripts.Program("match.sh", shell.Vars{
		"kind": u.Kind, "toplevel": u.System, "recorded": u.Time.Format(time.RFC3339Nano), "action": action, "update": u.Line,
	}).String()
}
