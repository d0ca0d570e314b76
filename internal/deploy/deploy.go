// Package deploy does the job of one node. This file shows a whole deploy, whose phases job/phases.go lists in order:
//
//	w.Ahead(ctx) // connect and probe, perhaps long before the node's turn
//	w.Refresh(ctx, …)
//	w.Conclude()
//	for phase := w.Next(); phase != job.Done; phase = w.Next() {
//		w.Take(ctx, phase)
//		w.Conclude()
//	}
//	result := w.Finish(ctx)
//
// Package fleet runs that loop for all nodes, with gates between the phases. Package job decides which phases there are.
// A phase only acts and adds events to the record; package record judges them.
package deploy

import (
	"context"
	"time"

	"github.com/sourcegraph/conc/panics"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host/session"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/script"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
)

// Worker does the job of one node. One goroutine uses it at a time; only the copy of [Worker.CopyAhead] runs beside that, with
// the connection and the log.
type Worker struct {
	*profile.Work
	job   job.Job
	tools *Tools
	// kind is that of the node's NixOS system; without one, it is profiles.
	kind     profile.Kind
	profiles script.Profiles
	steps    *stepper
	secrets  *secrets
	supply   supply
	entry    entry
	hold     holding
	// held are the records of phases that wait for [Worker.Conclude].
	held []*report.Phase
}

// New prepares the job of a node. built, if not nil, is its system on a build host.
func New(j job.Job, s *session.Session, t *Tools, built *Elsewhere, send func(report.Record)) *Worker {
	work := &profile.Work{Record: record.New(j), Session: s, ID: nixos.NewID(), Log: &report.Log{Node: j.Node.Name, Warnings: s.Warnings(), Send: send}}
	w := &Worker{Work: work, tools: t, profiles: script.Profiles{Work: work}}
	w.supply.built = built
	w.equip(j)
	return w
}

// equip makes the parts that depend on the job.
func (w *Worker) equip(j job.Job) {
	if w.job, w.kind = j, nixos.New(w.Work); j.Node.NoSystem {
		w.kind = w.profiles
	}
	w.steps, w.secrets = newStepper(w.Work, w.tools, w.kind), newSecrets(w.Work, w.tools, w.kind)
	w.Secrets, w.WhileDown = w.secrets, w.steps.whileDown
}

// Next is the phase to take now, or [job.Done].
func (w *Worker) Next() job.Phase {
	next := job.Done
	w.contain(func() { next = w.Record.Next() })
	return next
}

// Take takes a phase. Before a write it repeats a probe that no longer counts. If the new plan then has other phases ahead
// of this one, or if the host turns out to have lost the closure, it takes those, too.
func (w *Worker) Take(ctx context.Context, phase job.Phase) {
	if phase == job.Done { // a host that has waited for others is not as wanted because it was so a while ago
		if w.Plan().AsWanted != "" && len(w.Taken()) == 0 {
			w.Recheck(ctx)
		}
		return
	}
	w.Log.Begins(phase.Name, phase.Step)
	if phase.Writes == job.Nothing {
		w.run(ctx, phase)
		return
	}
	if phase == job.Copy && w.takeEarlyCopy() {
		w.Conclude()
		return
	}
	again := w.probesFirst()
	if again {
		w.ProbeAgain(ctx)
		w.Conclude()
	}
	for next := w.Next(); !phase.Precedes(next); next, again = w.Next(), true {
		if again {
			w.Log.Begins(next.Name, next.Step)
		}
		w.run(ctx, next)
		w.Conclude()
	}
}

// act is what each phase does.
func (w *Worker) act(ctx context.Context, phase job.Phase) {
	switch phase.Name {
	case report.Connect:
		w.connect(ctx)
	case report.Probe:
		w.probe(ctx)
	case report.Wait:
		w.awaitHost(ctx)
	case report.Checks:
		w.checkRequirements(ctx)
	case report.Copy:
		w.Add(w.copy(ctx, w.Plan()))
	case report.Build:
		w.build(ctx)
	case report.Secrets:
		w.secrets.place(ctx)
	case report.Before, report.After:
		w.takeStep(ctx, phase)
	case report.Restart:
		w.secrets.Restart(ctx)
		w.steps.forgetChecks() // they have seen the host with its old secrets
	case report.ProfilePhase:
		w.profiles.Take(ctx, phase)
	case report.Review:
		w.steps.review(ctx)
	default: // the activation, the boot entry, the reboot and old generations
		w.kind.Take(ctx, phase)
	}
}

// Finish cleans up after the phases, however they have ended, and makes the result. An interrupt doesn't end the cleanup:
// it has a time of its own.
func (w *Worker) Finish(ctx context.Context) report.Result {
	copied := w.supply.abandon()
	w.contain(func() {
		if w.Add(record.Over{}); !w.Answered() {
			return
		}
		patient := context.WithoutCancel(ctx)
		if !w.stillHolds(patient) {
			return
		}
		w.secrets.cleanUp(patient) // first: a host that returns to its pool needs those of its system
		if w.RolledBackALockOut() {
			w.Add(record.LoggedIn{After: "the rollback", Failure: w.kind.Login(patient)})
		}
		if rejection := w.Rejection(); rejection != nil {
			w.Note("the host could not record this failure, so the next deploy may report it as unchanged",
				w.Session.Retry(patient, func() error { return w.kind.Reject(patient, *rejection) }))
		}
		if w.PhasesWentWell() {
			w.profiles.Accept(patient)
		}
		if w.cleanUpSteps(patient); w.End().Verdict.Good() && ctx.Err() == nil {
			for _, note := range w.steps.unheld(ctx) {
				w.Add(record.Note(note))
			}
		}
		if w.Add(record.Needs{}); w.PhasesWentWell() && w.Session.Reconnects() > 0 {
			now, failure := w.Look(patient)
			w.Add(record.LookedLast{Host: now, Failure: failure})
		}
		w.diagnose(ctx)
	})
	w.contain(func() { w.releaseRoots(ctx) })
	w.contain(func() { w.releaseHold(ctx) })
	if copied != "" {
		w.Add(copied)
	}
	return w.judge(w.tools.Call)
}

// Halt keeps the node from a phase, because of a stop rule.
func (w *Worker) Halt(phase job.Phase, why string) {
	w.contain(func() {
		w.Add(record.Began{Phase: phase})
		w.Add(record.Halted(why))
	})
}

// Forgo ends a node that never begins. Its result says nothing of a host that was probed ahead of its turn.
func (w *Worker) Forgo(why record.Event) {
	w.Record, w.held = record.New(w.job), nil
	w.Add(why)
}

// Conclude sends out the records of phases that write nothing. Where nodes take a phase side by side, call it in list order.
func (w *Worker) Conclude() {
	w.contain(func() { w.admit(true) })
	for _, phase := range w.held {
		if w.job.Goal != job.GoalVisit {
			w.Log.Emit(report.Record{Phase: phase})
		}
	}
	w.held = nil
}

// run takes one phase, and holds its record.
func (w *Worker) run(ctx context.Context, phase job.Phase) {
	began, supplied := time.Now(), w.SuppliesAgain()
	w.Add(record.Began{Phase: phase})
	w.contain(func() {
		w.holdFor(ctx, phase, func() { w.act(ctx, phase) })
		w.goBack(ctx)
	})
	ended := w.ended(began)
	switch {
	case phase == job.Probe:
		w.entry.postpone(ended)
	case supplied == w.SuppliesAgain() && (phase == job.Wait || !w.Plan().Preceded): // otherwise nothing has happened, and the phase comes again
		if phase.Step != "" {
			ended.Output = w.steps.takePrinted()
		}
		w.end(ended)
	}
	// The probe has shown whose work we replace, and a colleague can deploy during a long copy or build.
	if (phase == job.Build || phase == job.Copy && !w.job.BuildsOnHost) && w.job.Source != nil {
		w.entry.overtaken = ended.Seconds > longSupply.Seconds()
	}
}

// longSupply is the time of a copy beside which one more probe doesn't matter.
const longSupply = 10 * time.Second

func (w *Worker) ended(began time.Time) record.Ended {
	return record.Ended{At: time.Now(), Seconds: time.Since(began).Seconds(), Reconnects: w.Session.Reconnects()}
}

func (w *Worker) end(e record.Ended) {
	e.Address = w.Session.Address()
	w.Add(e)
	w.held = append(w.held, w.Report())
}

// contain keeps a panic with its node.
func (w *Worker) contain(work func()) {
	if caught := panics.Try(work); caught != nil {
		w.Add(record.Panicked(caught.String()))
	}
}

func (w *Worker) judge(call advice.Call) (result report.Result) {
	if caught := panics.Try(func() { result = record.Judge(w.Record, call) }); caught != nil {
		w.Forgo(record.Panicked(caught.String()))
		result = record.Judge(w.Record, call)
	}
	result.Time = time.Now()
	return result
}
