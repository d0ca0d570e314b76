package profile

import (
	"context"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/journal"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
)

// journalLimit bounds one reading of the journal, and workersInterval is the pause between two of them.
const journalLimit, workersInterval = 2 * time.Minute, 2 * time.Second

// JudgeReloads reads the journal with the script that ask returns, and adds the reloads to a reading of the host. It gives nginx
// some time to start its new workers. Without an answer, the host's units count as unread.
func (w *Work) JudgeReloads(ctx context.Context, after *host.Host, patience time.Duration, ask func() string) (reading journal.Reading, isRead bool) {
	for deadline := time.Now().Add(patience); ; wait.For(ctx, workersInterval) {
		err := w.Session.Retry(ctx, func() (err error) {
			reading, err = w.ReadJournal(ctx, ask(), journalLimit)
			return err
		})
		if err != nil {
			after.UnitsUnread = err.Error()
			return reading, false
		}
		refused, isFinal := reading.RefusedReloads()
		if isFinal || !time.Now().Before(deadline) {
			after.Reloaded, after.RefusedReloads = lists.Union(after.Reloaded, reading.Reloaded()), refused
			return reading, true
		}
		w.Log.Meter(w.Record.Phase().Name, "waiting for the new workers of "+refused[0].Unit)
	}
}

// ReadJournal runs one of package probe's scripts for the journal.
func (w *Work) ReadJournal(ctx context.Context, script string, limit time.Duration) (journal.Reading, error) {
	var answer strings.Builder
	if err := w.Session.Run(ctx, remote.Script{Doing: "reading the journal", Text: script, Output: &answer, Timeout: limit}); err != nil {
		return journal.Reading{}, err
	}
	return journal.Parse(answer.String())
}
