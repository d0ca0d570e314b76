package host

import (
	"slices"
	"strings"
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

// Evidence is why the host found itself cut off before it switched back; empty if it saw no reason.
func (r Rescue) Evidence() string {
	for _, event := range r.Events {
		if evidence, ok := strings.CutPrefix(event, "the host was cut off: "); ok {
			return evidence
		}
	}
	return ""
}

// RescueOf returns the rescue from the deploy with this id.
func (h Host) RescueOf(id string) Rescue {
	if h.Rescue.Run != id {
		return Rescue{}
	}
	return h.Rescue
}

// RescueNote tells of the last rescue, unless another tool has changed the host's system since.
func (h Host) RescueNote() string {
	r := h.Rescue
	if r.System != h.Running && !h.WayBack(r.Run).GoesBack() {
		return ""
	}
	return prefixed("in an earlier deploy (run "+r.Run+"), ", strings.Join(r.Events, "; "))
}

// Switching reports whether an activation that deploy-ssh has started still runs, be it that of a rollback timer.
func (h Host) Switching() bool {
	return slices.ContainsFunc(h.Runs, func(r Run) bool { return r.State == "running" && (r.Name == Activating || r.GoesBack()) })
}

// SwitchJobsNote names the jobs that a running or interrupted switch waits for; empty if there are none.
func (h Host) SwitchJobsNote() string {
	return named("an unfinished switch is waiting for: ", h.SwitchJobs)
}
