package fleet

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/profile/nixos/activate"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// reboot reboots the host and waits until it answers with another boot id.
func (d *deployment) reboot(ctx context.Context) outcome {
	if ctx.Err() != nil {
		return end(verdict.NotRebooted, "interrupted before the reboot")
	}
	if d.isHere() {
		return end(verdict.NotRebooted, "deploy-ssh never reboots the machine that it runs on").because(cause.Cause{Kind: cause.LocalReboot})
	}
	old, err := d.readBeforeReboot(ctx)
	if err != nil {
		return end(verdict.Unknown, "the boot entry is made, but the host was not rebooted, because reading its state failed: "+err.Error())
	}
	d.progress(report.Reboot, "rebooting: "+d.rebootReason(), false)
	request := activate.RebootRequest(activate.Run{Toplevel: d.node.Toplevel.String(), Old: d.toRun()}, activate.BootBaseline(old))
	err = d.remote.Run(ctx, request)
	var refused *remote.ExitError
	if errors.As(err, &refused) {
		return end(verdict.NotRebooted, err.Error())
	}
	down := &downtime{d: d}
	missed, unplaced := d.awaitBoot(ctx, request, old, down)
	unfinished := down.conclude(missed == nil)
	if missed != nil {
		missed.Reason = strings.Join(append([]string{missed.Reason}, unfinished...), "\n")
		return outcome{end: missed}
	}
	d.beforeReboot = &old
	s := d.afterReboot(ctx, old, unplaced)
	if s.end == nil { // not earlier, since this run can be killed at any time
		if err := d.onHost(ctx, func() error { return activate.Rebooted(ctx, d.remote) }); err != nil {
			s.notes = append(s.notes, "the next deploy will check this boot again: "+err.Error())
		}
	}
	d.after.Unproven = nil
	s.notes = append(s.notes, unfinished...)
	if !d.placesSecrets() && len(d.node.Secrets) > 0 {
		s.notes = append(s.notes, lostByReboot)
	}
	return s
}

// readBeforeReboot reads the host with which its boot is compared.
func (d *deployment) readBeforeReboot(ctx context.Context) (host.Host, error) {
	var changes host.Host
	h, err := d.read(ctx, reading(probe.ObserveUnits(d.node.Toplevel.String())))
	if err == nil && verdict.Unproven(h) {
		changes, err = d.read(ctx, reading(probe.ObserveChanges(d.node.Toplevel.String())))
	}
	return verdict.BeforeReboot(h, changes), err
}

// awaitBoot waits until the host has finished another boot than the old one. missed is how the deploy ends if we don't
// see that, and unplaced why a host that is back has not got its secrets.
func (d *deployment) awaitBoot(ctx context.Context, request remote.Script, old host.Host, down *downtime) (missed *verdict.Decision, unplaced error) {
	limit := d.fleet.Limits.Reboot
	d.meter(report.Reboot, fmt.Sprintf("waiting up to %v for the host to come back", limit))
	waiting, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("not back within %v", limit))
	defer cancel()
	answered, observe := "", probe.Observe(d.node.Toplevel.String())
	for {
		select {
		case <-waiting.Done():
			if ctx.Err() != nil {
				return end(verdict.Unknown, "deploy-ssh did not wait for the host to come back"+prefixed("; ", answered)).because(cause.Cause{Kind: cause.RebootInterrupted}).end, nil
			}
			return end(verdict.Unknown, "rebooting the host: "+context.Cause(waiting).Error()+prefixed("; ", answered)).end, nil
		case <-time.After(time.Second):
		}
		var now host.Host
		err := d.remote.Reopen(waiting)
		if err == nil {
			now, err = d.read(waiting, reading(d.placing.ask+observe))
		}
		switch {
		case err == nil && now.BootID == old.BootID:
			down.stop() // they were too early, and begin anew
			// The request may have been lost with the connection. Repeating it does no harm on a
			// host that is shutting down.
			_ = d.remote.Run(waiting, request)
			continue
		case err != nil || now.Running == "":
			who, final := whoAnswered(err)
			if final {
				return end(verdict.Unknown, "the host was asked to reboot; "+who).end, nil
			}
			if who != "" && who != answered {
				answered = who
				d.progress(report.Reboot, "waiting: "+who, false)
			}
			down.begin(waiting)
			continue
		}
		down.stop()
		if unplaced = d.placeAgain(waiting, now); remote.IsLost(unplaced) {
			continue
		}
		if now, err = d.booted(waiting); err != nil {
			continue
		}
		if units := d.stillWaiting(old, now); len(units) > 0 && unplaced == nil {
			answered = verdict.Unbooted + strings.Join(units, ", ")
			d.progress(report.Reboot, answered, false)
			continue
		}
		d.after, now.Unproven = &now, nil
		return nil, unplaced
	}
}

// stillWaiting names the units of an unfinished boot, if their start can change the verdict.
func (d *deployment) stillWaiting(old, now host.Host) []string {
	if d.fleet.AcceptDegraded || now.Running != d.node.Toplevel.String() {
		return nil
	}
	return slices.DeleteFunc(verdict.CompareBoot(old.Units, now.Units).Waiting, d.node.Ignores)
}

// whoAnswered describes what answered in place of the booted host, by the error of reading it; empty if nothing did.
// final says that waiting is of no use.
func whoAnswered(err error) (who string, final bool) {
	var other *otherMachineError
	var way *remote.Error
	switch {
	case err == nil:
		return "the login works, but no system runs, as in an initrd", false
	case errors.As(err, &other):
		// Two machines can share an address: the other one answers while this one is down.
		return "another machine answered: " + err.Error(), false
	case !errors.As(err, &way):
	case way.Kind == remote.HostKeyRefused:
		return "an sshd with another host key answered, as in an initrd", false
	case way.Kind == remote.LoginRefused:
		return "an sshd answered and refused the login: " + way.Words, false
	case way.Kind == remote.ElevationRefused:
		return "the login works, but " + way.Words, way.Final
	}
	return "", false
}

// booted reads the host when it has finished booting and its services are steady. It reads a host that
// is still booting after two minutes as it is.
func (d *deployment) booted(ctx context.Context) (host.Host, error) {
	settle := d.settings().SettleTime()
	return d.read(ctx, remote.Script{
		Doing:   "waiting for the end of the boot",
		Text:    probe.ObserveBooted(d.node.Toplevel.String(), settle),
		Timeout: 5*time.Minute + settle,
	})
}

// afterReboot compares the host with what it was before the reboot. unplaced is why it has not got its secrets.
func (d *deployment) afterReboot(ctx context.Context, old host.Host, unplaced error) outcome {
	wanted := d.node.Toplevel.String()
	var renewed outcome
	if d.placing.begun && unplaced == nil && d.after.Running == wanted {
		log := d.after.BootLog
		renewed = d.renew(ctx) // units that have failed without their secrets
		d.after.BootLog = log
	}
	decision := verdict.Reboot(verdict.Activated{
		Wanted: wanted, Before: old, After: *d.after, Ignore: d.node.Ignores, Damage: verdict.CompareBoot(old.Units, d.after.Units),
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
