package record

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// StaleRead is a last reading of the stale services, since restarts, steps or a reboot may have cured them.
type StaleRead struct {
	Host    host.Host
	Failure *cause.Failure
}

// Services that restartStale had to skip, because systemd didn't answer, must not pass for a finished rotation.
func (e StaleRead) assess(r *Record) finding {
	nothingLeft := e.Failure == nil && !e.Host.StaleUnread && len(r.plan.Stale.ToRestart(e.Host.Stale)) == 0
	if nothingLeft || !r.System().mayHaveMissedStale() || !r.End().Verdict.Good() {
		return finding{}
	}
	return r.Secrets().degraded(cause.UnseenSecrets, "the check for stale services failed or did not answer in time, so some may not have been restarted")
}

// mayHaveMissedStale reports whether restartStale has had to work with an incomplete reading.
func (r System) mayHaveMissedStale() bool {
	seen := r.staleReading()
	return r.plan.Stale.Restarts && (len(seen.Stale.With(host.Unanswered)) > 0 || seen.StaleUnread && r.has(activated))
}

// StaleRestored is the restart of the services whose secrets or files a rollback has changed back.
type StaleRestored struct {
	verdict.Renewed
	Failure *cause.Failure
}

func (e StaleRestored) assess(r *Record) (f finding) {
	if e.Failure != nil {
		return Quoted(message.Of("could not restart the services that the rollback has left stale: ", e.Failure.Text)).assess(r)
	}
	f = r.System().rollbackAfter(e.Renewed)
	for _, u := range e.Restarted {
		if u.Works(e.After) {
			f.note("restarted " + u.Name + " with the secrets and files of the old system")
		} else {
			f.note(fmt.Sprintf("%s does not run with the secrets and files of the old system (%s)", u.Name, u.After))
		}
	}
	return f
}

// staleReading is the last reading that has looked for stale services.
func (r System) staleReading() host.Host {
	isUnread := false
	for _, entry := range slices.Backward(r.entries) {
		switch e := entry.event.(type) {
		case StaleRead:
			if e.Failure == nil {
				return e.Host
			}
			isUnread = true
		case Activated, WentBack:
			if entry.seen == nil {
				return host.Host{}
			}
			seen := *entry.seen
			seen.StaleUnread = seen.StaleUnread || isUnread
			return seen
		}
	}
	if !r.plan.Goal.Activates() {
		return host.Host{}
	}
	return r.plan.Host
}

// Stale are the stale services, as last seen. The restarts after an automatic rollback have no timer.
func (r System) Stale() host.Stale {
	return r.plan.Stale.Spare(r.staleReading().Stale).Spare("", !happened[WentBack](r.Record))
}

// StaleNotes name them.
func (r System) StaleNotes() []string { return r.staleReading().StaleNotes() }

// StaleToRestart are those that the deploy should restart.
func (r System) StaleToRestart() host.Stale { return r.plan.Stale.ToRestart(r.Stale()) }

// MayHaveCuredStale reports whether services were stale, and the deploy has since done something that can restart them.
// That is also assumed if the reading was incomplete.
func (r System) MayHaveCuredStale() bool {
	restarted := happened[Restarted](r.Record) || happened[StaleRestored](r.Record) || happened[SecretsRestored](r.Record)
	if r.mayHaveMissedStale() {
		return true
	}
	return len(r.Stale()) > 0 && (restarted || r.Outcome().touched() || r.Last().BootID != r.plan.Host.BootID)
}

// restartFailed reports whether the restart of stale services has ended the deploy, and nothing has undone it.
func (r System) restartFailed() bool {
	_, isRestart := r.Outcome().failure().(Restarted)
	return isRestart && !r.Secrets().involved() && r.End().Verdict == verdict.Degraded
}

// skipsRestart reports whether the phase is one that has turned out to have nothing to restart.
func (r System) skipsRestart(phase job.Phase) bool {
	return phase == job.Restart && !r.plan.Secrets.Due && len(r.StaleToRestart()) == 0
}

// nameLeftovers adds to a result the stale services, the closed ports and the command that restarts the services. After a failure,
// that is only for finished jobs, which may be its cause.
// A deploy that fails and stays names its ports too, because its retry no longer sees them listen.
func (r System) nameLeftovers(result *report.Result, c advice.Case) {
	result.Stale = r.Stale()
	result.Notes = result.Notes.Add(slices.Concat(r.StaleNotes(), r.plan.Stale.Notes(r.Stale(), !r.End().Verdict.Good()))...)
	offered := result.Stale
	if !result.Verdict.Good() {
		offered = offered.With(host.FinishedJob)
	}
	restart, _ := last[Restarted](r.Record)
	result.Commands = append(result.Commands, advice.Restart(c, append(offered.ToRestartByHand(), restart.Own...))...)
	activation, switched := last[Activated](r.Record)
	if jobs := activation.Run.Host.Stale.With(host.FinishedJob); len(jobs) > 0 && result.Verdict == verdict.WentBack {
		result.Notes = result.Notes.Add("kept the old secret until the rollback, because finished jobs don't run again: " +
			report.Some(jobs.Units()) + "; if that was the cause, add the encrypted file to their restartTriggers")
	}
	if now := r.Last(); !switched || now.BootID != activation.From.BootID || now.Running != r.plan.ToRun() {
		return
	}
	changes := cmp.Or(r.Outcome().changes(), &report.Changes{})
	if others := len(notableUnits(slices.Clone(changes.NotRestarted), result.Stale.Units())); others > 0 {
		result.Notes = result.Notes.Add(fmt.Sprint(report.OthersNotRestarted, others))
	}
	result.ClosedPorts = activation.Run.Host.ClosedPorts
	for _, closed := range result.ClosedPorts {
		note := fmt.Sprintf("%s no longer listens on port %d", closed.Unit, closed.Port)
		hasFailedInside := slices.ContainsFunc(r.Last().FailedUnits, func(unit string) bool { return host.ContainerUnit(unit) == closed.Unit })
		if closed.Silent && !hasFailedInside && slices.Contains(changes.Restarted, closed.Unit) {
			note = fmt.Sprintf("%s doesn't listen on port %d yet; it may still be starting", closed.Unit, closed.Port)
		}
		result.Notes = result.Notes.Add(note)
	}
}
