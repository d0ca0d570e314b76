package deploy

import (
	"context"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/profile"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/script"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bug"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// Worker does the job of one node. One goroutine uses it at a time; only the copy of [Worker.CopyAhead] runs beside that, with
// the connection and the log.
type Worker struct {
	*profile.Work
	job   job.Job
	tools *Tools
	// system is nil if the job has no NixOS system. Its plan then has none of the system's phases.
	system   *nixos.System
	profiles script.Profiles
	steps    *stepper
	secrets  *secrets
	supply   *supply
	lock     *lock
	guard    *nixos.Guard
	entry    entry
	reader   *system.Reader
	// warned has the warnings about upgrades that the operator has seen.
	warned []string
}

// New prepares the job of a node. built, if not nil, is its system on a build host.
func New(j job.Job, s *session.Session, t *Tools, built *Elsewhere, send func(report.Record)) *Worker {
	work := &profile.Work{Record: record.New(j), Session: s, ID: nixos.NewID(), Log: &report.Log{Node: j.Node.Name, Warnings: s.Warnings(), Send: send}}
	work.Redact = redact.Redactor{}.Text
	isUnread := func(source nodemap.Source) bool {
		return t.Vault.Lacks([]nodemap.Source{source}) && t.AtHand.Lacks([]nodemap.Source{source})
	}
	if (j.NoSecrets || !j.Policy.ReplacesSecrets) && slices.ContainsFunc(j.Node.HostSources(), isUnread) { // what we can't hide isn't quoted
		work.Log.Withholds, work.Redact = true, func(string) string { return message.Withheld }
	} else if t.Redactor != nil {
		work.Redact = t.Redactor.Text
	}
	w := &Worker{Work: work, tools: t, profiles: script.Profiles{Work: work}, supply: &supply{Work: work, tools: t, built: built}, lock: &lock{Work: work}}
	w.guard = nixos.NewGuard(work)
	w.Guard = w.guard
	w.equip(j)
	return w
}

// equip makes the parts that depend on the job.
func (w *Worker) equip(j job.Job) {
	w.job, w.system, w.Login = j, nil, w.profiles.TestLogin
	if !j.Node.NoSystem {
		w.system = &nixos.System{Work: w.Work, Watch: w.watchList}
		w.Login = w.system.TestLogin
	}
	w.steps, w.secrets = newStepper(w.Work, w.tools, w.lock), newSecrets(w.Work, w.tools, w.guard)
	w.secrets.usersOf = w.usersOfSecrets
	w.Secrets, w.WhileDown = w.secrets, w.steps.whileDown
}

// Next is the phase to take now, or [job.Done].
func (w *Worker) Next() job.Phase {
	next := job.Done
	w.contain(func() { next = w.Record.Next() })
	return next
}

// take runs a phase if it is the next one, once for each of its steps or profiles.
func (w *Worker) take(ctx context.Context, gates Gates, kind job.Phase, act func(context.Context)) {
	for phase := w.Next(); phase.Rank == kind.Rank; phase = w.Next() {
		if stop := gates.Before(phase); stop != "" {
			w.contain(func() {
				w.Record.Add(record.Began{Phase: phase})
				w.Record.Add(record.Halted(stop))
			})
		} else if w.prepare(ctx, phase) {
			w.run(ctx, phase, act)
		}
		if phase.Writes != job.Nothing {
			w.Publish()
		}
		gates.After(phase)
	}
}

// prepare announces a phase, and reports whether it still has to run. A copy may have been made ahead of the node's turn. Before
// any other write, a probe that is too old is repeated, which can change the plan.
func (w *Worker) prepare(ctx context.Context, phase job.Phase) bool {
	w.Log.Begins(phase.Name, phase.Step)
	switch {
	case phase.Writes == job.Nothing:
		return true
	case phase == job.Copy && w.supply.takeEarlyCopy():
		return false
	case !w.probesFirst():
		return true
	}
	w.probeAgain(ctx)
	w.Publish()
	if w.Next() != phase {
		return false
	}
	w.Log.Begins(phase.Name, phase.Step)
	return true
}

// longSupply is the time of a copy beside which one more probe doesn't matter.
const longSupply = 10 * time.Second

// run runs one phase, with the lock if it needs that, and rolls back if its failure calls for that.
func (w *Worker) run(ctx context.Context, phase job.Phase, act func(context.Context)) {
	began, supplied := time.Now(), w.Record.SuppliesAgain()
	w.Record.Add(record.Began{Phase: phase})
	w.contain(func() {
		w.lock.around(ctx, phase, act)
		w.rollBack(ctx)
	})
	ended := w.Ended(began)
	switch {
	case phase == job.Probe:
		w.entry.postpone(ended)
	case supplied != w.Record.SuppliesAgain(), phase != job.Wait && w.Record.Plan().Preceded: // nothing has happened, and the phase comes again
	default:
		ended.Output = w.steps.takePrinted()
		w.EndPhase(ended)
	}
	// The probe has shown whose work we replace, and a colleague can deploy during a long copy or build.
	lastSupply := phase == job.Build || (phase == job.Copy && !w.job.BuildsOnHost)
	if lastSupply && w.job.Source != nil {
		w.entry.overtaken = ended.Seconds > longSupply.Seconds()
	}
}

// rollBack rolls the host back if the phase has ended in a failure that calls for that. An interrupt doesn't stop it.
func (w *Worker) rollBack(ctx context.Context) {
	activation, upgraded := w.Record.Outcome().UpgradedServices()
	asksAboutMoves := w.Record.Outcome().DependsOnUpgrade() && w.Record.Moves().AreKnown()
	asksFirst := len(upgraded) > 0 || asksAboutMoves
	if asksFirst {
		w.diagnose(ctx) // first, so that little time passes between the next answer and the rollback
	}
	w.findUnstarted(ctx, activation, upgraded)
	if asksAboutMoves {
		w.recordMoves(ctx)
	}
	if why := w.Record.Outcome().Withheld(); why != "" {
		w.Record.Add(why)
	}
	way := w.Record.Outcome().WayBack()
	if way.Stays() {
		return
	}
	if !asksFirst {
		w.diagnose(ctx) // afterwards the units have not failed any more
	}
	patient, why := context.WithoutCancel(ctx), w.Record.End().Reason
	for _, old := range way.Profiles {
		w.Log.Doing(w.Record.Phase().Name, "rolling back the profile "+old.Name+": "+why.Whole())
		w.profiles.Return(patient, old)
	}
	switch {
	case way.Reboot:
		w.Log.Doing(w.Record.Phase().Name, "rebooting into the old system: "+why.Whole())
		w.system.AbandonTrial(ctx)
	case way.Secrets: // the cleanup restores the old ones
		w.Record.Add(record.SecretsRejected{})
	case way.System == "": // only profiles have changed
		w.Record.Add(record.ProfilesReturned{})
	default:
		w.Log.Doing(w.Record.Phase().Name, "rolling back to the old system: "+why.Whole())
		w.secrets.goBack(patient, way.System)
		w.system.RollBack(patient, why)
		w.findUnstarted(ctx, activation, upgraded) // a timer may have elapsed meanwhile
	}
}

// Skip ends a node that never begins. Its result says nothing of a host that was probed ahead of its turn.
func (w *Worker) Skip(why record.Event) {
	w.Forget(w.job)
	w.entry.approached = false
	w.Record.Add(why)
}

// Publish lets the last probe count, and sends out the records of the phases that have ended. Where nodes take a phase side by side,
// call it in list order, which decides who gets a machine that two nodes lead to.
func (w *Worker) Publish() {
	w.contain(func() { w.admit(true) })
	w.Flush()
}

// retry is [session.Session.Retry] for work that has a result.
func retry[T any](ctx context.Context, s *session.Session, do func() (T, error)) (result T, err error) {
	err = s.Retry(ctx, func() (err error) {
		result, err = do()
		return err
	})
	return result, err
}

// contain keeps a panic with its node.
func (w *Worker) contain(work func()) {
	if caught := bug.Catch(work); caught != nil {
		w.Record.Add(record.Panicked(caught.String()))
	}
}

func (w *Worker) judge(call advice.Call) (result report.Result) {
	if caught := bug.Catch(func() { result = record.Judge(w.Record, call) }); caught != nil {
		w.Skip(record.Panicked(caught.String()))
		result = record.Judge(w.Record, call)
	}
	result.Time = time.Now()
	return result
}
