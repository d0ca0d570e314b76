package host

import "strings"

// Retry describes a service that has crashed, and that systemd has not given up.
type Retry struct {
	// Invocation is the id of its last start.
	Invocation string
	// Up says that it runs again, but too briefly to count as recovered. Otherwise its restart is due within a minute.
	Up bool
}

// parseRetry reads "UNIT INVOCATION".
func parseRetry(up bool) func(*Host, string) error {
	return func(h *Host, value string) error {
		if h.Retries == nil {
			h.Retries = map[string]Retry{}
		}
		unit, invocation, _ := strings.Cut(value, " ")
		h.Retries[unit] = Retry{Invocation: invocation, Up: up}
		return nil
	}
}
