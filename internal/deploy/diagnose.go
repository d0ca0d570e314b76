package deploy

import (
	"bytes"
	"context"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

// diagnosisLimit is short, because the node's result and the stop rules wait for the answer.
const diagnosisLimit = 10 * time.Second

// diagnose asks the host why the node has failed. It makes no new connection.
func (w *Worker) diagnose(ctx context.Context) {
	ask := func(script string) string {
		var answer bytes.Buffer
		// Part of an answer still helps, and without one the reason stays as it is.
		_ = w.Session.Run(ctx, remote.Script{Doing: "asking the host for the cause", Text: script, Output: &answer, Timeout: diagnosisLimit})
		return answer.String()
	}
	switch units, room := w.Record.Outcome().Diagnosis(); {
	case !w.Session.Alive():
	case len(units) > 0:
		w.Record.Add(record.Diagnosed{Journal: diagnosis.Journal(units, ask(diagnosis.JournalScript(units)))})
	case room:
		w.Record.Add(record.Diagnosed{Cause: diagnosis.Room(*w.Record.End(), ask(diagnosis.RoomScript))})
	}
}
