package record

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// StaleRead is a last reading of the stale services, since restarts, steps or a reboot may have cured them.
type StaleRead struct {
	Host    host.Host
	Failure *cause.Failure
}

func (StaleRead) assess(*Record) finding { return finding{} }

// StaleRestored is the restart of the services whose secrets or files a rollback has changed back.
type StaleRestored struct {
	verdict.Renewed
	Failure *cause.Failure
}

func (e StaleRestored) assess(r *Record) (f finding) {
	if e.Failure != nil {
		return Note("could not restart the services that the rollback has left stale: " + e.Failure.Text).assess(r)
	}
	f.seen = &e.After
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

// Stale are the stale services, as last seen.
func (r System) Stale() host.Stale { return r.staleReading().Stale }

// StaleNotes name them.
func (r System) StaleNotes() []string { return r.staleReading().StaleNotes() }

// StaleToRestart are those that the deploy should restart.
func (r System) StaleToRestart() host.Stale {
	if !r.plan.RestartsStale() {
		return nil
	}
	return r.Stale().Restartable()
}

// MayHaveCuredStale reports whether services were stale, and the deploy has since done something that can restart them.
func (r System) MayHaveCuredStale() bool {
	restarted := happened[Restarted](r.Record) || happened[StaleRestored](r.Record) || happened[SecretsRestored](r.Record)
	return len(r.Stale()) > 0 && (restarted || r.Outcome().touched() || r.Last().BootID != r.plan.Host.BootID)
}

// restartFailed reports whether the restart of stale services has ended the deploy, and nothing has undone it.
func (r System) restartFailed() bool {
	_, isRestart := r.Outcome().failure().(Restarted)
	return isRestart && !r.Secrets().involved() && r.End().Verdict == verdict.Degraded
}

// skipsRestart reports whether the phase is one that has turned out to have nothing to restart.
func (r System) skipsRestart(phase job.Phase) bool {
	return phase == job.Restart && !r.plan.SecretsDue && len(r.StaleToRestart()) == 0
}

// nameLeftovers adds to a result the stale services, the closed ports and, after a success, the command that restarts the services.
// A deploy that fails and stays names its ports too, because its retry no longer sees them listen.
func (r System) nameLeftovers(result *report.Result, c advice.Case) {
	result.Stale = r.Stale()
	result.Notes = append(result.Notes, r.StaleNotes()...)
	if result.Verdict.Good() {
		result.Commands = append(result.Commands, advice.Restart(c, result.Stale.Units())...)
	}
	activation, switched := last[Activated](r.Record)
	if now := r.Last(); !switched || now.BootID != activation.From.BootID || now.Running != r.plan.ToRun() {
		return
	}
	changes := cmp.Or(r.Outcome().changes(), &report.Changes{})
	if others := len(notableUnits(slices.Clone(changes.NotRestarted), result.Stale.Units())); others > 0 {
		result.Notes = append(result.Notes, fmt.Sprint(report.OthersNotRestarted, others))
	}
	result.ClosedPorts = activation.Run.Host.ClosedPorts
	for _, closed := range result.ClosedPorts {
		note := fmt.Sprintf("%s no longer listens on port %d", closed.Unit, closed.Port)
		if closed.Silent && slices.Contains(changes.Restarted, closed.Unit) {
			note = fmt.Sprintf("%s doesn't listen on port %d yet; it may still be starting", closed.Unit, closed.Port)
		}
		result.Notes = append(result.Notes, note)
	}
}
