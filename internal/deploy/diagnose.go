package deploy

import (
	"bytes"
	"context"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

// diagnosisLimit is short, because the node's result and the stop rules wait for the answer.
const diagnosisLimit = 10 * time.Second

// historyLimit is longer, because that reading is a whole probe of a host that may be overloaded.
const historyLimit = 30 * time.Second

// diagnose asks the host why the node has failed. It makes no new connection.
func (w *Worker) diagnose(ctx context.Context) {
	ask := func(script string) string { return w.askForCause(ctx, script) }
	switch units, room := w.Record.Outcome().Diagnosis(); {
	case !w.Session.Alive():
	case w.IsLastWayIn() && w.system != nil:
		w.Record.Add(record.LockOutSeen(ask(activate.NoLoginScript(w.ID))))
	case len(units) > 0:
		answer := ask(diagnosis.JournalScript(units, w.ID, time.Since(w.Record.Plan().At)))
		w.Record.Add(record.Diagnosed{Journal: diagnosis.Journal(units, answer, w.Redact)})
	case room:
		p, end := w.Record.Plan(), *w.Record.End()
		kind := diagnosis.Room(end, ask(diagnosis.RoomScript))
		if kind == 0 && end.Verdict == verdict.Unfinalized && p.Entry.FailedForRoom(bootmenu.Parse(ask(probe.Observe(p.ToBoot(), probe.WithBootLayout())))) {
			kind = cause.LoaderLacksRoom
		}
		w.Record.Add(record.Diagnosed{Cause: kind})
	}
	if units := w.Record.Outcome().UnstartedAtBoot(); len(units) > 0 && w.Session.Alive() {
		w.Record.Add(record.CyclesSeen(diagnosis.Cycles(units, ask(diagnosis.CyclesScript))))
	}
	if old, units := w.Record.Outcome().MayBeEdited(); len(units) > 0 && w.Session.Alive() {
		w.Record.Add(record.Edited(strings.Fields(ask(editedScript(old, w.Record.Plan().ToRun(), units)))))
	}
}

// askForCause returns what a script prints. Part of an answer still helps, and without one the cause stays unknown.
func (w *Worker) askForCause(ctx context.Context, script string) string {
	var answer bytes.Buffer
	_ = w.Session.Run(ctx, remote.Script{Doing: "asking the host for the cause", Text: script, Output: &answer, Timeout: diagnosisLimit})
	return answer.String()
}

// editedScript asks which of these units have other settings in the new system than in the old one.
func editedScript(oldSystem, newSystem string, units []string) string {
	return hostScripts.Program("edited.sh", shell.Vars{"old": oldSystem, "new": newSystem, "units": strings.Join(units, "\n")}).String()
}

// readHistory reads what a host's history says after a failure, so that the advice names the generation that a rollback would
// choose. It makes no new connection.
func (w *Worker) readHistory(ctx context.Context) {
	if !w.Record.Outcome().MayAdviseRollback() || !w.Session.Alive() {
		return
	}
	script := w.historyReading()
	script.Timeout = historyLimit
	if h, err := w.Session.Read(ctx, script); err == nil { // otherwise the advice is to list the generations
		w.Record.Add(record.HistoryRead{Host: h})
	}
}

// historyReading reads the system and the profiles, with their histories.
func (w *Worker) historyReading() remote.Script {
	system := probe.WithoutSystem
	if w.system != nil {
		system = probe.ObserveAll(w.Record.Plan().ToBoot())
	}
	return session.Reading(w.profiles.Reading(true) + system)
}

// recordOutcome has the host remember a failure, or that the last one is over. It makes no new connection.
func (w *Worker) recordOutcome(ctx context.Context) {
	if line := w.Record.Outcome().OutcomeLine(w.ID); line != nil && w.system != nil && w.Session.Alive() {
		ctx, cancel := context.WithTimeout(ctx, diagnosisLimit)
		defer cancel()
		w.Note("the host could not record this result for status", activate.RecordKept(ctx, w.Session.Remote, line.JSON()))
	}
}
