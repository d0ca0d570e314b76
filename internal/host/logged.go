package host

import "slices"

// LoggedLine is a line that a service has written to the journal. It may contain anything, and is empty if the service has written none.
type LoggedLine struct{ Unit, Line string }

// UnprovenRuns returns the ids of the activations since the last one that has ended well, as far as the host still has them.
func (h Host) UnprovenRuns() (ids []string) {
	for _, run := range h.Runs {
		if h.Unproven != nil && run.Name == "test" && slices.Contains(h.Unproven.Systems, run.System) {
			ids = append(ids, run.ID)
		}
	}
	return ids
}
