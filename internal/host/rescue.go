package host

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// Rescue is what a host's rollback timer has seen and done, beyond a plain switch back. The host keeps it on its disk until
// the next activation. The zero value means that there was none.
type Rescue struct {
	// Run is the deploy that was undone, and System the toplevel to which the host returned, or tried to.
	Run, System string
	// Events are in the host's own words, the oldest first.
	Events []string
	// Stuck says that the host has stopped the activation, Emergency that it has left emergency mode, and Rebooted that it has rebooted itself.
	Stuck, Emergency, Rebooted bool
	// Failed says that the host still found itself cut off after it had switched back.
	Failed bool
}

// mostRescueText bounds an event. A rescue has about thirty of them at most, and the probe reads forty.
const mostRescueText = 500

// parseRescue reads a line of the note that activate/rescue.sh writes. It skips what it doesn't know, because a crash can tear the
// note, and that must not block a deploy.
func parseRescue(h *Host, line string) error {
	kind, text, _ := strings.Cut(line, " ")
	switch r := &h.Rescue; kind {
	case "run":
		id, system, _ := strings.Cut(text, " ")
		r.Run, r.System = PlainName(id), system
	case "event", "stuck", "emergency", "failed", "rebooted":
		r.Events = append(r.Events, strings.ToValidUTF8(text[:min(len(text), mostRescueText)], ""))
		r.Stuck = r.Stuck || kind == "stuck"
		r.Emergency = r.Emergency || kind == "emergency"
		r.Failed = r.Failed || kind == "failed"
		r.Rebooted = r.Rebooted || kind == "rebooted"
	}
	return nil
}

// These phrases are part of the note's format, because hosts keep the notes of earlier releases. The scripts must write
// them exactly, which TestRescuePhrases checks.
const (
	cutOffEvent    = "the host was cut off: "
	silentGateway  = "its gateway did not answer"
	emergencyMode  = "it went into emergency mode"
	stoppedService = ", which was down before the switch"
	sshdJournal    = "the last message of sshd was: "
)

// KnowsCause reports whether the host saw why it was cut off, before it switched back.
func (r Rescue) KnowsCause() bool {
	return slices.ContainsFunc(r.Events, func(event string) bool { return strings.HasPrefix(event, cutOffEvent) })
}

// LostGateway reports whether that cause was a gateway that didn't answer.
func (r Rescue) LostGateway() bool { return slices.Contains(r.Events, cutOffEvent+silentGateway) }

// WasIsolated reports whether that cause was emergency mode without a failed mount.
func (r Rescue) WasIsolated() bool { return slices.Contains(r.Events, cutOffEvent+emergencyMode) }

// HasStopped reports whether the host has stopped a service to let us in again.
func (r Rescue) HasStopped(unit string) bool {
	return slices.Contains(r.Events, "it stopped "+unit+stoppedService)
}

// Story has the events with a separator between them. What sshd has logged is a quote.
func (r Rescue) Story(separator string) message.Text {
	var events []message.Text
	for _, event := range r.Events {
		text := message.Of(event)
		if words, isQuote := strings.CutPrefix(event, sshdJournal); isQuote {
			text = message.Of(message.Quoting(strings.TrimSuffix(sshdJournal, ": "), words))
		}
		events = append(events, text)
	}
	return message.Join(separator, events...)
}

// RescueOf returns the rescue from the deploy with this id.
func (h Host) RescueOf(id string) Rescue {
	if h.Rescue.Run != id {
		return Rescue{}
	}
	return h.Rescue
}

// LastRescue returns the last rescue, unless another tool has changed the host's system since.
func (h Host) LastRescue() Rescue {
	if r := h.Rescue; r.System == h.Running || h.WayBack(r.Run).GoesBack() {
		return r
	}
	return Rescue{}
}

// RescueNote tells of the [Host.LastRescue].
func (h Host) RescueNote() message.Text {
	r := h.LastRescue()
	return r.Story("; ").After("in an earlier deploy (run " + r.Run + "), ")
}

// Switching reports whether an activation that deploy-ssh has started still runs, be it that of a rollback timer.
func (h Host) Switching() bool {
	return slices.ContainsFunc(h.Runs, func(r Run) bool { return r.State == "running" && (r.Name == Activating || r.GoesBack()) })
}

// SwitchJobsNote names the jobs that a running or interrupted switch waits for; empty if there are none.
func (h Host) SwitchJobsNote() string {
	return named("an unfinished switch is waiting for: ", h.SwitchJobs)
}
