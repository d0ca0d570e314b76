package host

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// Rescue is the record of what a host's guard has seen and done, beyond a plain switch back. The host keeps it on its disk until
// the next activation or good deploy. The zero value means that there was none.
type Rescue struct {
	// Run is the guard, whose id is that of the activation if it guards one. System is the toplevel to which the host returned, or tried to.
	Run, System string
	// Deploy is the deploy whose steps and profiles it has guarded; empty if there were none.
	Deploy string
	// Events are sentences, the oldest first.
	Events []string
	// Undos are those that it has run, in their order.
	Undos []Undo
	// Stuck says that the host has stopped the activation, Emergency that it has left emergency mode, and Rebooted that it has rebooted itself.
	Stuck, Emergency, Rebooted bool
	// Failed says that the host still found itself cut off after it had switched back.
	Failed bool
}

// Undo is one that a guard has run.
type Undo struct {
	// Kind is [UndoOfStep], [UndoOfProfile] or "secrets", which have no Name.
	Kind, Name string
	Failed     bool
}

// The kinds of an [Undo] that have a name.
const (
	UndoOfStep    = "step"
	UndoOfProfile = "profile"
)

func (u Undo) String() string {
	done, failed, what := "it undid ", "it could not undo ", "the step "+strconv.Quote(u.Name)
	switch u.Kind {
	case UndoOfStep:
	case UndoOfProfile:
		done, failed, what = "it rolled back ", "it could not roll back ", "the profile "+u.Name
	default:
		done, failed, what = "it restored ", "it could not restore ", "the old secrets"
	}
	if u.Failed {
		return failed + what
	}
	return done + what
}

// UndoOf returns the undo of a step or profile; nil if the guard has run none.
func (r Rescue) UndoOf(kind, name string) *Undo {
	i := slices.IndexFunc(r.Undos, func(u Undo) bool { return u.Kind == kind && u.Name == strings.TrimSpace(name) })
	if i < 0 {
		return nil
	}
	return &r.Undos[i]
}

// HasUndone reports whether the guard has undone a step that the host lists. It stays listed so that the next deploy takes it again.
func (r Rescue) HasUndone(step OpenStep) bool {
	undo := r.UndoOf(UndoOfStep, step.Name)
	return undo != nil && !undo.Failed && step.Run == r.Deploy
}

// HasUndos reports whether the record is about more than a switch.
func (r Rescue) HasUndos() bool { return r.Deploy != "" || len(r.Undos) > 0 }

// UnfinishedSteps are the listed steps that the guard has not undone.
func (h Host) UnfinishedSteps() []OpenStep {
	return slices.DeleteFunc(slices.Clone(h.OpenSteps), h.Rescue.HasUndone)
}

// UndoneSteps are the others.
func (h Host) UndoneSteps() []OpenStep { return lists.Filter(h.OpenSteps, h.Rescue.HasUndone) }

// mostRescueText bounds an event, as the probe bounds their number.
const mostRescueText = 500

// parseRescue reads a line of the note that guard/rescue.sh writes. It skips what it doesn't know, because a crash can tear the
// note, and that must not block a deploy.
func parseRescue(h *Host, line string) error {
	kind, text, _ := strings.Cut(line, " ")
	text = strings.ToValidUTF8(text[:min(len(text), mostRescueText)], "")
	switch r := &h.Rescue; kind {
	case "run":
		id, system, _ := strings.Cut(text, " ")
		r.Run, r.System = PlainName(id), system
	case "deploy":
		r.Deploy = PlainName(text)
	case "undid", "not-undone":
		what, name, _ := strings.Cut(text, " ")
		undo := Undo{Kind: what, Name: name, Failed: kind == "not-undone"}
		r.Undos = append(r.Undos, undo)
		r.Events = append(r.Events, undo.String())
	case "restarted":
		r.Events = append(r.Events, "it restarted "+text)
	case "event", "stuck", "emergency", "failed", "rebooted":
		r.Events = append(r.Events, text)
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

// LastRescue returns the last rescue, unless another tool has changed the system to which the host returned.
func (h Host) LastRescue() Rescue {
	if r := h.Rescue; r.System == h.Running || r.Deploy != "" || h.WayBack(r.Run).GoesBack() {
		return r
	}
	return Rescue{}
}

// RescueNote tells of the [Host.LastRescue].
func (h Host) RescueNote() message.Text {
	r := h.LastRescue()
	return r.Story("; ").After("in an earlier deploy (run " + cmp.Or(r.Deploy, r.Run) + "), ")
}

// Switching reports whether an activation that deploy-ssh has started still runs, be it that of a rollback timer.
func (h Host) Switching() bool {
	return slices.ContainsFunc(h.Runs, func(r Run) bool { return r.State == "running" && (r.Name == Activating || r.GoesBack()) })
}

// SwitchJobsNote names the jobs that a running or interrupted switch waits for; empty if there are none.
func (h Host) SwitchJobsNote() string {
	return named("an unfinished switch is waiting for: ", h.SwitchJobs)
}
