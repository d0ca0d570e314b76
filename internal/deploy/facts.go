package deploy

import (
	"context"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/question"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
)

// Facts reads facts from the host. Call the returned function when all hosts have answered.
func (w Visit) Facts(ctx context.Context, wanted []facts.Wanted) func() report.Facts {
	r := report.Facts{Node: w.job.Node.Name, Facts: []report.Fact{}}
	w.entry.script = session.Identifying(true)
	r.Time, r.Seconds = w.visit(ctx, func() {
		r.Notes = slices.Concat(w.Record.Notes().Whole(), w.Log.Warnings)
		if !w.needsRootOnNixOS("facts are read as root, but") {
			return
		}
		asker := question.Asker{Node: w.steps.reached(), Host: w.Session.Remote, Local: w.tools.Local, OldSystem: w.Record.Plan().Host.Running, Shows: true}
		values, err := retry(ctx, w.Session, func() ([]question.Value, error) { return asker.Facts(ctx, wanted) })
		w.Record.Add(record.Failed{Failure: w.Fail(ctx, err)})
		for i, value := range values {
			r.Facts = append(r.Facts, factRecord(wanted[i], value))
		}
		r.Commands = w.restartsFor(r.Facts)
	})
	return func() report.Facts {
		if w.Record.End() == nil && !w.claimLate(&r.Notes) {
			r.Facts = []report.Fact{}
			r.Commands = nil
		}
		r.Verdict, r.Reason = w.wholeOutcome()
		return r
	}
}

// restartsFor returns the command that restarts the services with replaced packages, if one of the facts lists any.
func (w Visit) restartsFor(all []report.Fact) []report.Command {
	p := w.Record.Plan()
	for _, fact := range all {
		if found, ok := fact.Replaced(); ok {
			reach := advice.Case{Node: w.job.Node.Name, Call: w.tools.Call, Root: p.Host.UID == 0, OnDeployer: p.OnDeployer()}
			return advice.Restart(reach, found.Restartable())
		}
	}
	return nil
}

// factRecord leaves out what is secret.
func factRecord(wanted facts.Wanted, value question.Value) report.Fact {
	fact := report.Fact{Name: wanted.Name, Args: wanted.Args, Secret: value.Secret}
	switch {
	case value.Err != nil:
		fact.Error = value.Err.Error()
	case !value.Secret:
		fact.Value = value.Value
	}
	return fact
}
