package record

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file judges hosts that have had to rescue themselves from an activation.

// rescue is what the last reading of the activation shows of the host's rescue.
func (e *Activated) rescue() host.Rescue {
	if e.Return != nil && e.Return.Seen {
		return e.Return.Host.RescueOf(e.ID)
	}
	return cmp.Or(e.Look, &e.Run.Host).RescueOf(e.ID)
}

// NeedsAnotherLogin reports whether a test login must follow the rollback timer's end. Our connection may be older than the fault,
// and the host can't see all that keeps us out. Reading a host that has rebooted took a new login.
func (e *Activated) NeedsAnotherLogin(r *Record) bool {
	now := e.Return.Host
	return e.ConfirmedAfterAll(r) || (e.Return.Seen && now.BootID == e.From.BootID && now.Running == e.Old)
}

// hasFailed reports whether the activation itself has failed. If we did not see it end, the host's record after the rollback decides.
func (e *Activated) hasFailed(seen verdict.Decision) bool {
	if seen.Verdict != verdict.Unknown {
		return seen.Verdict.Is(verdict.Damaged)
	}
	h := e.Return.Host
	return slices.Contains(h.FaultyActivations, e.ID) || slices.ContainsFunc(h.Runs, func(run host.Run) bool {
		mayBeOldFailure := run.ExitStatus == "4" && len(e.From.FailedUnits) > 0
		return run.ID == e.ID && run.Name == host.Activating && run.ExitStatus != "0" && !mayBeOldFailure
	})
}

// afterFailedLogin overrules the decision about a host that runs its old system again, if the login after that has failed.
func (e *Activated) afterFailedLogin(back verdict.Decision) verdict.Decision {
	isUnsigned := func(f *cause.Failure) bool { return f != nil && f.Cause.Kind == cause.NoSignature }
	switch {
	case e.Again.Interrupted:
		back.Verdict = verdict.Unknown
		back.Reason = message.Of("after the rollback: "+interruptedLogin+"\nbefore it, ", back.Reason)
	case isUnsigned(e.Again) && e.Login != nil && isUnsigned(e.Login.Failure): // there has been no lock-out
		back.Notes = append(back.Notes, "the host accepted your key after the rollback too, but that login was not signed either")
	default:
		back.Verdict = verdict.NoLogin
		why := loginFailure(e.Again, false).Edit(func(text string) string { return strings.TrimSuffix(text, " of the activation") })
		back.Reason = message.Of("after the rollback, ", why, "\nbefore it, ", back.Reason)
		back.Cause.Kind = cause.RescueFailed
	}
	return back
}

// withRescue adds what the host saw and did to the reason of a failed activation. That comes first only if it names the cause.
func withRescue(d verdict.Decision, rescue host.Rescue) verdict.Decision {
	if len(rescue.Events) == 0 {
		return d
	}
	if d.Verdict != verdict.NoLogin && (rescue.KnowsCause() || rescue.Stuck) {
		d.Reason = message.Of(rescue.Story("\n"), "\n", d.Reason)
	} else {
		d.Reason = message.Of(d.Reason, "\n", rescue.Story("\n"))
	}
	switch {
	case d.Verdict == verdict.Rebooted && rescue.Rebooted:
		d.Cause.Kind = cause.RescueRebooted
	case d.Verdict == verdict.NoLogin && rescue.Failed:
		d.Cause.Kind = cause.RescueFailed
	case d.Verdict != verdict.RolledBack:
	case rescue.LostGateway():
		d.Cause.Kind = cause.GatewayDown
	case rescue.Stuck:
		d.Cause.Kind = cause.RescuedFromHang
	case rescue.Emergency && rescue.WasIsolated():
		d.Cause.Kind = cause.RescuedFromIsolation
	case rescue.Emergency:
		d.Cause.Kind = cause.RescuedFromEmergency
	}
	return d
}

// LockOutSeen is what a host shows about why new logins fail, one finding on each line. It changes no verdict.
type LockOutSeen string

func (LockOutSeen) assess(*Record) finding { return finding{} }

func (e LockOutSeen) text() message.Text {
	const most = 12
	var lines []string
	for line := range strings.Lines(string(e)) {
		if line = strings.TrimSpace(line); line != "" && len(lines) < most {
			lines = append(lines, fmt.Sprintf("%.300s", line))
		}
	}
	return message.Of(message.Lines(lines...)).After("the host shows:")
}

// rescuedByReboot reports whether the host has rebooted itself into its old system, to get away from our activation.
func (r System) rescuedByReboot() bool {
	e, activated := last[Activated](r.Record)
	now := r.Last()
	return activated && e.rescue().Rebooted && now.BootID != e.From.BootID && now.Running == e.From.BaseOf(e.Old)
}

// SecretsPlacedAgain follows [PlaceAgain].
type SecretsPlacedAgain struct{ Failure *cause.Failure }

func (e SecretsPlacedAgain) assess(*Record) (f finding) {
	if e.Failure != nil {
		f.quote(string(LostByReboot)+": ", e.Failure.Text)
	} else {
		f.note("the reboot removed the host's secrets, so it got those of the current map")
	}
	return f
}

// SwitchStopped says that a rollback has stopped an earlier activation and its jobs, or has tried to.
type SwitchStopped struct {
	What    string
	Failure *cause.Failure
}

func (e SwitchStopped) assess(*Record) (f finding) {
	switch {
	case e.Failure == nil:
		f.note(prefixed("stopped: ", e.What))
		return f
	case e.Failure.Exited:
		return ends(verdict.Locked, e.Failure.Text).because(cause.SwitchLock)
	}
	return ends(verdict.Unknown, e.Failure.Text)
}
