package deploy

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/process"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// entry is how far a node is on its way into its host.
type entry struct {
	// script, if it has a text, is the whole probe, and system its part about the NixOS system in place of the usual one.
	script remote.Script
	system string
	// history has the probe list the generations of the other profiles.
	history bool
	// unbuilt says that a plan goes without the wanted system, and approached that the probe came before it was built.
	unbuilt, approached bool
	// triedAt is when the last try to connect or to probe ended.
	triedAt time.Time
	// overtaken says that the probe no longer counts, whatever its age.
	overtaken bool
	// pending ends a probe that has not been admitted yet, with these notes.
	pending     *record.Ended
	slow, again string
	// checked is what the requirements of steps were before the node's turn.
	checked *record.Checked
	// recheckedCopies says that a lockstep has passed [job.Recheck].
	recheckedCopies bool
	// checkedRecovery says that [Worker.clearLateFailures] has run.
	checkedRecovery bool
	// waited is the time spent on other deploys.
	waited time.Duration
	// exited is the process of a deploy that held the host, and that had ended before the last probe began.
	exited string
}

// postpone keeps the end of a probe. It takes the place of one that was never admitted.
func (e *entry) postpone(ended record.Ended) {
	if e.pending != nil {
		ended.Reconnects += e.pending.Reconnects
	}
	e.pending = &ended
}

// Inspect reads the node's system where it was built. An error refuses the node before its host is contacted.
func (w *Worker) Inspect() (system host.System, err error) {
	switch j := &w.job; {
	case w.entry.unbuilt || j.Goal == job.GoalVisit:
	case w.secrets.unknown != nil:
		err = w.secrets.unknown
	case !j.Policy.BringsSystem || j.BuildsOnHost || w.system == nil:
	case w.supply.built != nil:
		system = w.supply.built.System
	default:
		system, err = closure.Inspect(j.Node.Toplevel.String())
	}
	return system, err
}

func (w *Worker) connect(ctx context.Context) {
	defer func() { w.entry.triedAt = time.Now() }()
	system, err := w.Inspect()
	e := record.Connected{System: system}
	if err != nil {
		e.Failure = &cause.Failure{Class: cause.Forbidden, Text: message.Of(err)}
	} else {
		e.Detail, e.Notes, e.Failure = w.Session.Connect(ctx)
	}
	if e.Failure == nil {
		e.Notes = append(e.Notes, w.Session.AwaitFirstBoot(ctx))
	}
	w.Record.Add(e)
}

func (w *Worker) probe(ctx context.Context) {
	h, failure := w.readHost(ctx)
	if w.turnsOutAMac(ctx, h, failure) {
		h, failure = w.readHost(ctx)
	}
	if failure == nil && (w.leavesSystemOut(*h) || w.retarget(*h)) {
		h, failure = w.readHost(ctx)
	}
	w.probed(ctx, h, failure)
}

// readHost probes the host, and does so again if the deploy that holds it has exited. That deploy may have finished while
// the answer was on its way, so only a later answer shows what it has left behind.
func (w *Worker) readHost(ctx context.Context) (*host.Host, *cause.Failure) {
	h, failure := w.Session.Probe(ctx, w.reading())
	if failure != nil || h.Hold == nil || h.Hold.Process == w.entry.exited || !process.Ended(h.Hold.Process) {
		return h, failure
	}
	w.entry.exited = h.Hold.Process
	return w.Session.Probe(ctx, w.reading())
}

func (w *Worker) probed(ctx context.Context, h *host.Host, failure *cause.Failure) {
	w.entry.triedAt, w.entry.slow = time.Now(), ""
	if failure == nil && h != nil {
		h.SecretFacts.Uses = w.secretUsesOfTarget(ctx, *h)
	}
	orphaned := h != nil && h.Hold != nil && w.entry.exited != "" && h.Hold.Process == w.entry.exited
	nested := h != nil && h.Hold != nil && process.IsAncestor(h.Hold.Process)
	if !w.Record.Add(record.Probed{Host: h, At: w.entry.triedAt, Failure: failure, Orphaned: orphaned, Nested: nested}) {
		return
	}
	w.entry.slow = w.Session.SlowLogin()
	w.inspectLoader(ctx)
	w.traceReplaced(ctx)
}

// inspectLoader reads the wanted system's boot loader in the deployer's store, if the host could not.
func (w *Worker) inspectLoader(ctx context.Context) {
	if p := w.Record.Plan(); p.Entry.LacksLoader && inStore(p.ToBoot()) {
		system := p.System
		system.Loader, system.BootLayout = w.tools.Copier.InspectLoader(ctx, p.ToBoot())
		w.Record.Add(record.Inspected{System: system})
	}
}

// inStore reports whether the deployer's store has a toplevel.
func inStore(toplevel string) bool {
	_, err := os.Stat(toplevel)
	return toplevel != "" && err == nil
}

// admit lets the last probe count, if it doesn't yet. With claim, the node must get the machine that has answered.
func (w *Worker) admit(claim bool) {
	ended := w.entry.pending
	if ended == nil {
		return
	}
	w.entry.pending = nil
	w.Record.Add(record.Note(w.entry.slow))
	w.Record.Add(record.Quoted(w.Session.RootNote()))
	for _, note := range record.Reconnected(ended.Reconnects) {
		w.Record.Add(record.Note(note))
	}
	if claim && w.Record.End() == nil {
		w.Claim()
	}
	w.Record.Add(record.Note(w.entry.again))
	if w.Record.End() == nil {
		if claim {
			w.steps.forgetOld() // a host is not as wanted because it was so a while ago
		}
		w.Record.Add(record.Admitted{Visit: !claim})
	}
	w.entry.again, ended.Reconnects = "", 0
	w.EndPhase(*ended)
}

// Claim reports whether the machine that has answered is the node's, and not that of another node of the run.
func (w *Worker) Claim() bool {
	refusal, notes := w.Session.Claim(w.Record.Plan().Host.MachineID)
	return w.Record.Add(record.Claimed{Refusal: refusal, Notes: notes})
}

// Approach connects and probes while the node's system still builds. [Worker.Ahead] goes on from there.
func (w *Worker) Approach(ctx context.Context) {
	w.contain(func() {
		if _, err := w.Inspect(); err != nil && (w.secrets.unknown != nil || inStore(w.job.Node.Toplevel.String())) {
			return // the end of the build may not change that
		}
		w.entry.unbuilt, w.entry.approached = true, true
		defer func() { w.entry.unbuilt = false }()
		w.meet(ctx)
	})
}

// resume adds the built system to what [Worker.Approach] has found, and reports whether that still counts. After a long
// build only a connection that works does: the host may have come up meanwhile, or a colleague may have deployed.
func (w *Worker) resume(ctx context.Context) (counts bool) {
	system, err := w.Inspect()
	old := time.Since(w.entry.triedAt) > min(longSupply, w.job.Limits.ProbeAge)
	ended := w.Record.End() != nil
	// The built system may show that the node has the host's name after all.
	doubted := ended && w.Record.End().Cause.Kind == cause.OthersMachine
	if err != nil || doubted || (ended && old) || (!ended && !w.Session.Alive()) {
		w.Forget(w.job)
		return false
	}
	w.Record.Add(record.Inspected{System: system})
	w.inspectLoader(ctx)
	switch {
	case old:
		w.run(ctx, job.Probe, w.probe)
	case w.Record.End() == nil:
		w.traceReplaced(ctx)
	}
	return true
}

func (w *Worker) meet(ctx context.Context) {
	w.Session.Close()
	w.entry.overtaken, w.entry.pending = false, nil
	if w.run(ctx, job.Connect, w.connect); w.Record.End() == nil {
		w.run(ctx, job.Probe, w.probe)
	}
}

// Ahead connects, probes the host and asks what its steps depend on. That changes nothing, so it may come before the node's
// turn; its records wait for [Worker.Publish].
func (w *Worker) Ahead(ctx context.Context) {
	resumed := false
	if w.entry.approached {
		w.contain(func() { resumed = w.resume(ctx) })
	}
	if w.entry.approached = false; !resumed {
		w.meet(ctx)
	}
	w.contain(func() { w.findDueBackups(ctx) })
	if p := w.Record.Plan(); w.Record.End() == nil && p.HasSteps() && p.End == nil {
		w.contain(func() { w.entry.checked = &record.Checked{Failure: w.Fail(ctx, w.steps.look(ctx))} })
	}
}

// Unmet is how the requirements would end the node, by what [Worker.Ahead] has found; nil if they would not.
func (w *Worker) Unmet() (end *verdict.Decision) {
	if w.entry.checked != nil && !w.Record.Plan().Takes(job.Wait) {
		w.contain(func() { end = w.Record.Would(*w.entry.checked) })
	}
	return end
}

// Refresh repeats what [Worker.Ahead] did, as far as that no longer counts in the node's turn, and reports whether the
// host was probed a second time. overtaken says that the run has changed a host which this one depends on, and gateway that
// it has changed any: that may be the way to this one. The latter repeats no rejected login, because hosts count those.
func (w *Worker) Refresh(ctx context.Context, overtaken, gateway bool) (again bool) {
	if w.entry.overtaken = overtaken; w.supply.underWay() {
		return false // that copy uses the connection; the probe is repeated after it
	}
	if end := w.Record.End(); !w.Record.Answered() && end != nil {
		refused := slices.Contains([]verdict.Verdict{verdict.HostKeyRefused, verdict.LoginRefused, verdict.ElevationRefused}, end.Verdict)
		if refused && w.tooOld() || end.Verdict == verdict.Unreachable && (gateway || w.tooOld()) {
			w.Ahead(ctx)
		}
	}
	if again = w.Record.Answered() && w.outdated(); again {
		w.probeAgain(ctx)
	}
	return again
}

// probeAgain repeats the probe of a host that has answered before.
func (w *Worker) probeAgain(ctx context.Context) {
	if !w.entry.overtaken {
		w.entry.again = fmt.Sprintf(message.ProbedAgain+": the first probe was %.0f s old", time.Since(w.entry.triedAt).Seconds())
	}
	w.entry.overtaken = false
	w.run(ctx, job.Probe, w.probe)
}

func (w *Worker) tooOld() bool {
	return w.entry.overtaken || time.Since(w.entry.triedAt) > w.job.Limits.ProbeAge
}

func (w *Worker) outdated() bool { return !w.Session.Alive() || w.Session.Lost() || w.tooOld() }

// probesFirst reports whether the host has to be probed again before a phase writes. After a copy it has to be if the
// connection was lost: a switch belongs to one boot.
func (w *Worker) probesFirst() bool {
	written := w.Record.Written()
	return written == job.Nothing && w.outdated() || written == job.Files && (w.Session.Lost() || w.entry.overtaken)
}

// recheckAfterCopies repeats an old probe once all nodes of a lockstep have their closures. The copies have taken their time, and a
// host that needs another phase by now must not take it behind the others' barriers.
func (w *Worker) recheckAfterCopies(ctx context.Context, gates Gates) {
	if w.job.Lockstep && !w.entry.recheckedCopies && w.Record.End() == nil && job.Recheck.Precedes(w.Next()) {
		w.entry.recheckedCopies = true
		if gates.Before(job.Recheck) == "" && ctx.Err() == nil && w.probesFirst() {
			w.probeAgain(ctx)
		}
		gates.After(job.Recheck)
	}
}

// recheckUpToDate repeats an old probe of a host that has needed nothing. It may have waited for others, and is not up to date
// because it was so a while ago.
func (w *Worker) recheckUpToDate(ctx context.Context, gates Gates) {
	if w.Record.End() == nil && w.Next() == job.Done {
		gates.Before(job.Done)
		if w.Record.Plan().IsUpToDate && len(w.Record.Steps().Taken()) == 0 && w.probesFirst() {
			w.probeAgain(ctx)
		}
		gates.After(job.Done)
	}
}
