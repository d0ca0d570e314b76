package fleet

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// deployment takes one node through the phases.
type deployment struct {
	access
	// runID names this deploy of the node on its host.
	runID string
	// phases are those that the node takes, in order.
	phases []phase
	at     int // how many of them are over; only lockstep counts
	// decided, if not nil, is how the node ends without being contacted.
	decided *verdict.Decision
	// place is that among the nodes that the rollout counts, from 0; awaits are the nodes that must end first.
	place  int
	awaits []*deployment

	// wanted is what the wanted system says about itself; empty until the system is built.
	wanted closure.System
	// supply is how the node gets its closure.
	supply    supply
	stepping  stepping
	reviewing reviewing
	placing   placing
	// written is the most that the phases so far may have changed on the host.
	written writes
	// after is the host as last seen after a write; nil if it was not.
	after *host.Host

	// beforeSwitch is the host before this run activated the system, with the units that had failed before
	// the first try; nil if the run has activated nothing.
	beforeSwitch *host.Host
	// beforeReboot is the host before our reboot; nil until it is back.
	beforeReboot *host.Host
	// accepts says that the host learns with its boot entry that the activation went well.
	accepts bool
	// suppliedAgain says that the host has lost the closure once and gets it again.
	suppliedAgain bool

	// resumed is the specialisation whose activation has begun after the reboot; else nil.
	resumed *verdict.Variant
	// maintained says that the boot loader was installed anew or generations were removed, and removed which.
	maintained bool
	removed    []int

	// For the result: the notes of all phases, the detail of the last one, and how long they took.
	notes   []string
	detail  string
	seconds float64
	// journal is what the host's journal says about failed units.
	journal []string
	// printed counts the bytes of progress, see progressLimit.
	printed atomic.Int64
}

// settings say how to deploy this node.
func (d *deployment) settings() nodemap.Deploy { return d.fleet.Deploy.Over(d.node.Deploy) }

// deploy enters the host and runs the phases. The activation comes first and the boot entry last, so
// a reboot returns a host to its old system if the activation fails.
func (d *deployment) deploy(ctx context.Context) verdict.Decision {
	var end *verdict.Decision
	for _, entered := range d.enterInTurn(ctx) {
		end = d.conclude(entered)
	}
	for _, phase := range d.phases {
		if end != nil {
			return *end
		}
		if !phase.enters {
			end = d.runPhase(ctx, phase)()
		}
	}
	if end != nil {
		return *end
	}
	return d.accomplished()
}

// enterInTurn enters the host. While a copy from before the turn uses the connection, the early probe
// counts, however old it is; it is repeated after the copy.
func (d *deployment) enterInTurn(ctx context.Context) []performed {
	if d.earlyCopy().underWay() {
		d.awaitProof(ctx) // a copy of [Run.Supply] has not waited for that
		return []performed{d.early.connected, d.compare(d.early.probed)}
	}
	return d.enter(ctx)
}

// accomplished judges a deploy whose phases all went well by what the host was last seen to run and
// boot. So a phase that is left out by mistake can't end in Switched.
func (d *deployment) accomplished() verdict.Decision {
	if step := d.untaken(); step != "" {
		return verdict.Decision{Verdict: verdict.AfterFailed, Reason: fmt.Sprintf("no phase failed, but the step %q was not taken", step), Notes: d.notes}
	}
	if d.finishesSteps() && d.reviewDue() {
		return verdict.Decision{Verdict: verdict.Unknown, Reason: "no phase failed, but deploy-ssh has not seen the host work after the steps", Notes: d.notes}
	}
	if (d.secretsDue() || d.placing.begun) && !d.placing.proven {
		return verdict.Decision{Verdict: verdict.Degraded, Reason: "no phase failed, but deploy-ssh has not seen that the host works with its secrets", Notes: d.notes}
	}
	last := d.after
	if last == nil {
		last = d.before()
	}
	aim := verdict.Aim{System: d.node.Toplevel.String(), Variant: d.toRun(), Runs: d.makesRun(), Boots: d.boots()}
	decision := verdict.Accomplished(aim, last)
	if decision.Verdict.Good() && d.reboots() && last.BootID == d.host.BootID {
		decision = verdict.Decision{Verdict: verdict.NotRebooted, Reason: "no phase failed, but the host has not rebooted"}
	}
	if decision.Reason == "" && decision.Verdict == verdict.Staged {
		decision.Reason = d.detail
	}
	if decision.Verdict.Good() && d.work() == steps.Nothing {
		decision = verdict.Decision{Verdict: verdict.Unchanged}
		if d.worked() || d.placing.proven || d.maintained {
			decision.Verdict = verdict.Updated
		}
	}
	decision.Notes = d.notes
	return decision
}

// before is the host as probed; nil if it did not answer.
func (d *deployment) before() *host.Host {
	if !d.answered {
		return nil
	}
	return &d.host
}

func (d *deployment) result(decision verdict.Decision) report.Result {
	row := decision.Verdict.Row()
	advised := d.advise(decision)
	if row.Verdict == verdict.Refused {
		decision.Notes = append(decision.Notes, verdict.RefusedNotes(d.host, d.node.Toplevel.String())...)
	}
	if row.HostChanged == verdict.No && (d.stepStays() || d.placing.begun && !d.placing.asBefore) {
		row.HostChanged = verdict.Maybe
	}
	return report.Result{
		Time: time.Now(), Node: d.node.Name, Verdict: row.Verdict, Class: row.Class,
		HostChanged: row.HostChanged, Meaning: advised.Meaning, Next: advised.Next, Commands: advised.Commands,
		Reason: strings.Join(append(d.journal, advised.Reason), "\n"), Notes: decision.Notes, Toplevel: d.node.Toplevel.String(), Combined: d.node.Combined,
		From: state(d.before()), To: state(d.after), Steps: d.stepping.taken, RemovedGenerations: d.removed, Seconds: d.seconds,
		Rebooted: d.after != nil && d.after.BootID != d.host.BootID,
	}
}

func state(h *host.Host) *host.Systems {
	if h == nil {
		return nil
	}
	systems := h.Systems // without all else that was seen
	return &systems
}
