package systemd

// Event is the MESSAGE_ID of an entry that systemd logs about a unit; see sd-messages.h.
type Event string

// These are the events of a run that goes well.
const (
	// Started ends a start. For a oneshot, that includes its job.
	Started Event = "39f53479d3a045ac8e11786248231fbf"
	// Succeeded ends a run without a failure.
	Succeeded Event = "7ad2d189f7e94e70a38c781354912448"
)
