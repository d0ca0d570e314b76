package record

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// nameStopped adds to a result the services that are down without a failure and, after a success, the command that starts them.
func (r System) nameStopped(result *report.Result, c advice.Case) {
	result.Notes = result.Notes.Add(r.StoppedNotes()...)
	if _, services := r.stoppedServices(); result.Verdict.Good() {
		result.Commands = append(result.Commands, advice.Start(c, services)...)
	}
}

// StoppedNotes names those services, for a record that has an end.
func (r System) StoppedNotes() []string {
	words, services := r.stoppedServices()
	if len(services) == 0 {
		return nil
	}
	return []string{words + strings.Join(services, ", ")}
}

func (r System) stoppedServices() (words string, services []string) {
	if e, switched := last[Activated](r.Record); switched {
		if now := r.Last(); now.BootID != e.From.BootID || now.Running != e.Run.Host.Running {
			return "", nil // a reboot or a rollback may have started them
		}
		return verdict.StaysDown, verdict.LeftDown(e.Run.Host, e.Run.Switch)
	}
	if !r.End().Verdict.Good() || !r.plan.MakesRun() {
		return "", nil
	}
	return verdict.WantedButStopped, verdict.StoppedByHand(r.Last(), r.job.Node.Ignores)
}
