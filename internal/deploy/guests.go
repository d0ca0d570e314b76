package deploy

import (
	"context"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// checkLostGuests looks at the containers and guests that an earlier deploy has lost, unless a phase has judged them.
func (w *Worker) checkLostGuests(ctx context.Context) {
	if w.Record.System().LostGuestsAreUnjudged() {
		var reading guests.Reading
		_ = w.AwaitGuests(ctx, &reading, w.Record.Plan().Containers.Limits) // without an answer, they count as down
		w.Record.Add(record.GuestsListed{Now: reading.Now})
	}
}

// recordLostGuests has the host remember those that are down, or forget them.
func (w *Worker) recordLostGuests(ctx context.Context) {
	if note := w.Record.System().GuestsAfterRollback(); note != "" {
		w.Record.Add(note)
	}
	lost, notes, isDue := w.Record.System().GuestsRecord()
	if !isDue {
		return
	}
	script := remote.Script{Doing: "recording the lost containers and guests", Text: lostGuestsScript(lost.Line(), notes), Timeout: diagnosisLimit}
	err := w.Session.Retry(ctx, func() error { return w.Session.Run(ctx, script) })
	w.Note("the host could not record which containers or guests are down", err)
}

func lostGuestsScript(line string, notes []string) string {
	return hostScripts.Program("lostguests.sh", shell.Vars{"record": line, "notes": strings.Join(notes, " ")}).String()
}
