package deploy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// reboot reboots the host and waits until it answers with another boot id.
func (d *deployment) reboot(ctx context.Context) outcome {
	if ctx.Err() != nil {
		return end(verdict.NotRebooted, "interrupted before the reboot")
	}
	if d.isHere() {
		return end(verdict.NotRebooted, "deploy-ssh never reboots the machine that it runs on")
	}
	old, err := d.read(ctx, reading(facts.ObserveUnits(d.node.Toplevel.String())))
	if err != nil {
		return end(verdict.Unknown, "the boot entry is made, but the host was not rebooted, because reading its state failed: "+err.Error())
	}
	// Stopping units may take its time, so the request has no limit on the host. The answer comes
	// before the connection goes, if at all.
	request := remote.Script{Doing: "rebooting the host", Text: "systemctl reboot\n", Timeout: time.Minute}
	err = d.remote.Run(ctx, request)
	var refused *remote.ExitError
	if errors.As(err, &refused) {
		return end(verdict.NotRebooted, err.Error())
	}
	limit := d.fleet.Limits.Reboot
	d.meter(report.Reboot, fmt.Sprintf("waiting up to %v for the host to come back", limit))
	waiting, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("not back within %v", limit))
	defer cancel()
	answered := ""
	for {
		select {
		case <-waiting.Done():
			if ctx.Err() != nil {
				return end(verdict.Unknown, "deploy-ssh did not wait for the host to come back"+answered).because(cause.Cause{Kind: cause.RebootInterrupted})
			}
			return end(verdict.Unknown, "rebooting the host: "+context.Cause(waiting).Error()+answered)
		case <-time.After(time.Second):
		}
		if d.remote.Reopen(waiting) != nil {
			continue
		}
		host, err := d.read(waiting, reading(d.placing.ask+facts.Observe(d.node.Toplevel.String())))
		var other *otherMachineError
		if errors.As(err, &other) {
			// Two machines can share an address: the other one answers while this one is down.
			answered = "; another machine answered: " + err.Error()
		}
		if way := (*remote.Error)(nil); errors.As(err, &way) && way.Kind == remote.ElevationRefused {
			if answered = "; the login works, but " + way.Words; way.Final {
				return end(verdict.Unknown, "the host was asked to reboot"+answered)
			}
		}
		if err != nil {
			continue
		}
		if host.BootID == old.BootID {
			// The request may have been lost with the connection. Repeating it does no harm on a
			// host that is shutting down.
			_ = d.remote.Run(waiting, request)
			continue
		}
		unplaced := d.placeAgain(waiting, host)
		if remote.IsLost(unplaced) {
			continue
		}
		if host, err = d.booted(waiting); err != nil {
			continue
		}
		d.after = &host
		return d.afterReboot(ctx, old, unplaced)
	}
}

// booted reads the host when it has finished booting and its services are steady. It reads a host that
// is still booting after two minutes as it is.
func (d *deployment) booted(ctx context.Context) (host.Host, error) {
	settle := d.settings().SettleTime()
	return d.read(ctx, remote.Script{
		Doing:   "waiting for the end of the boot",
		Text:    facts.ObserveBooted(d.node.Toplevel.String(), settle),
		Timeout: 5*time.Minute + settle,
	})
}

// afterReboot compares the host with what it was before the reboot. unplaced is why it has not got its secrets.
func (d *deployment) afterReboot(ctx context.Context, old host.Host, unplaced error) outcome {
	wanted := d.node.Toplevel.String()
	var renewed outcome
	if d.placing.begun && unplaced == nil && d.after.Running == wanted {
		renewed = d.renew(ctx) // units that have failed without their secrets
	}
	decision := verdict.Reboot(verdict.Activated{
		Wanted: wanted, Before: old, After: *d.after, Ignore: d.node.Ignores, Damage: verdict.Compare(old.Units, d.after.Units),
	})
	s := outcome{detail: fmt.Sprintf("rebooted into generation %d", d.after.Generation), notes: append(decision.Notes, renewed.notes...)}
	switch {
	case unplaced != nil && decision.Verdict != verdict.Rebooted:
		return end(verdict.Degraded, "after the reboot into the wanted system: "+unplaced.Error())
	case renewed.end != nil:
		return renewed
	case decision.Verdict == verdict.Switched:
	case decision.Verdict == verdict.Degraded && d.fleet.AcceptDegraded:
		s.notes = append(s.notes, "accepted: "+decision.Reason)
	default:
		return outcome{end: &decision}
	}
	return s
}
