package deploy

import (
	"context"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/moved"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host/moves"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/command"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file asks a host what has become of the copies of moveData and postgresUpgrade, and ends the stops that they have left.

const (
	// surveyLimit bounds the search for writes. The host gives up on each folder after 20 seconds.
	surveyLimit = 2 * time.Minute
	// endStopLimit is longer than the time that endstop.sh gives the units to start.
	endStopLimit = 15 * time.Minute
)

// surveyMoves makes no new connection. If the host doesn't answer, the receipts of its last reading count, without any writes ruled out.
func (w *Worker) surveyMoves(ctx context.Context, toplevels ...string) moved.Survey {
	records := w.Record.Last().Moves
	var answer strings.Builder
	script := remote.Script{Doing: "looking for writes to moved data", Text: probe.Moves, Output: &answer, Timeout: surveyLimit}
	if w.Session.Alive() && w.Session.Run(ctx, script) == nil {
		records = moves.Survey(answer.String())
	}
	var systems map[string]*system.System
	if len(records.InPlace()) > 0 && w.tools.Nodes != nil {
		ctx, cancel := context.WithTimeout(ctx, historyLimit)
		defer cancel()
		known := lists.Without(lists.Distinct(toplevels), []string{""})
		systems, _ = w.readSystems(ctx, reading{limit: historyLimit, asksHost: w.Session.Alive(), copied: true}, known...) // the receipts name two systems
	}
	return moved.NewSurvey(records, systems)
}

// recordMoves adds a survey to the record, if the deploy has to do with any copy.
func (w *Worker) recordMoves(ctx context.Context) {
	var read map[string]*system.System
	if w.reader != nil {
		read = w.reader.Systems
	}
	if w.Record.Moves().NeedSurvey(read) {
		w.Record.Add(record.MovesSurveyed{Survey: w.surveyMoves(context.WithoutCancel(ctx), w.Record.Moves().SystemsToSurvey()...)})
	}
}

// endStops needs no lock, because the host leaves a stop alone that another deploy has taken over since the probe.
func (w *Worker) endStops(ctx context.Context, stops []moves.Stop) {
	for _, stop := range stops {
		var answer strings.Builder
		script := remote.Script{Doing: "starting what an earlier deploy has stopped", Text: endStopScript(stop), Output: &answer, Timeout: endStopLimit}
		err := w.Session.Retry(ctx, func() error { return w.Session.Run(ctx, script) })
		w.Record.Add(record.StopEnded{Stop: stop, ByUs: strings.Contains(answer.String(), "ended"), Failure: w.Fail(ctx, err)})
	}
}

func endStopScript(stop moves.Stop) string {
	return hostScripts.Program("endstop.sh", shell.Vars{"module": stop.Module, "token": stop.Token, "orphaned": command.Seconds(2 * lease)}).String()
}
