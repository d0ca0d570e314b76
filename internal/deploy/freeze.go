package deploy

import (
	"context"
	"slices"
	"time"

	"cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/freeze"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// FreezeOptions are those of the verb freeze.
type FreezeOptions struct {
	Lift   bool
	Reason string
	// Yields leaves an earlier freeze as it is.
	Yields bool
	// Time dates the freeze; zero for the present.
	Time time.Time
}

// freezeReading shows who a host is, its freeze and its lock. It asks neither systemd nor Nix, which may hang in an emergency.
func freezeReading() remote.Script { return session.Reading(probe.WithoutSystem) }

// PrepareFreeze has the probe ask only what [Visit.Freeze] needs.
func (w Visit) PrepareFreeze() { w.entry.script = freezeReading() }

// Freeze freezes a host that was entered, or lifts its freeze. The result comes from reading the host afterwards.
func (w Visit) Freeze(ctx context.Context, o FreezeOptions) report.Frozen {
	r := report.Frozen{Node: w.job.Node.Name, Lift: o.Lift}
	w.contain(func() {
		if !w.needsRootOnNixOS("freeze needs root, but") {
			return
		}
		r.Before = w.Record.Plan().Host.Freeze
		e := record.FreezeSet{Wanted: w.Record.Plan().Freeze.After(freeze.Order{Lift: o.Lift, Reason: o.Reason, Yields: o.Yields, By: w.job.Deployer(), At: cmp.Or(o.Time, time.Now())})}
		script := liftScript(w.job.Deployer(), time.Now())
		if e.Wanted != nil {
			script = freezeScript(e.Wanted)
		}
		var err error
		e.Host, err = retry(ctx, w.Session, func() (host.Host, error) {
			if err := w.Session.Run(ctx, script); err != nil {
				return host.Host{}, err
			}
			return w.Session.Read(ctx, freezeReading())
		})
		e.Failure = w.Fail(ctx, err)
		w.Record.Add(e)
		r.Freeze = e.Host.Freeze
	})
	r.Notes = slices.Concat(w.Record.Notes().Whole(), w.Log.Warnings)
	r.Verdict, r.Reason = w.wholeOutcome()
	return r
}

// freezeScript writes a freeze, and adds it to the host's history.
func freezeScript(wanted *host.Freeze) remote.Script {
	return remote.Script{Doing: "freezing the host", Text: hostScripts.Program("freeze.sh", shell.Vars{"record": wanted.Line(), "lift": ""}).String()}
}

// liftScript lifts a freeze, and adds to the host's history who did that.
func liftScript(by host.Deployer, now time.Time) remote.Script {
	lift := host.Freeze{By: by, Time: now.UTC().Truncate(time.Second)}
	return remote.Script{Doing: "lifting the freeze", Text: hostScripts.Program("freeze.sh", shell.Vars{"record": "", "lift": lift.Line()}).String()}
}

// passesFreeze reports whether the deploy may make its first change. Where the host has a lock, hold.sh looks for a new freeze as
// it takes that. Any other host is read again.
func (l *lock) passesFreeze(ctx context.Context) bool {
	p := l.Record.Plan()
	switch {
	case !p.Freeze.Obeys:
		return true
	case p.Host.Freeze != nil: // the plan has let a step pass whose check has failed since
		return l.Record.Add(record.Foregone{Decision: freeze.RefusalBy(p.Host.Freeze)})
	case p.CanHold():
		return true
	}
	return l.isStillUnfrozen(ctx)
}

// isStillUnfrozen reads the host's freeze again, and ends the deploy if there is one.
func (l *lock) isStillUnfrozen(ctx context.Context) bool {
	now, err := l.Session.Reread(ctx, freezeReading())
	if err != nil {
		return l.Record.Add(record.Failed{Failure: l.Fail(ctx, err)})
	}
	return l.Record.Add(record.FreezeChecked{Freeze: now.Freeze})
}
