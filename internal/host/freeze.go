package host

import (
	"encoding/json"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// LongestReason is the most bytes that the reason of a freeze can have. The probe reads enough for that many escaped characters.
const LongestReason = 1000

// Freeze is a person's decision that no deploy may change a host.
type Freeze struct {
	// By is who froze the host, and Time when, by that deployer's clock.
	By   Deployer  `json:"by,omitzero"`
	Time time.Time `json:"time,omitzero"`
	// Reason is that person's text. It may be empty, and may contain anything.
	Reason string `json:"reason,omitempty"`
	// Unreadable says that the host's record is damaged or can't be read. The host is frozen all the same.
	Unreadable bool `json:"unreadable,omitempty"`
}

// Line is the freeze as a host keeps it.
func (f Freeze) Line() string {
	text, _ := json.Marshal(f) // fails only for a year beyond 9999, and an empty record freezes the host too
	return string(text)
}

// String continues "the host was". It is always one line.
func (f Freeze) String() string {
	if f.Unreadable {
		return "frozen, but the record of who froze it and why can't be read"
	}
	return "frozen by " + f.By.String() + " on " + minute(f.Time) + prefixed(": ", oneLine(f.Reason))
}

// oneLine writes line ends and other invisible characters as escapes, so that no part of the string can pass for a line of our output.
func oneLine(text string) string {
	var b strings.Builder
	for _, r := range text {
		if unicode.IsGraphic(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(r), "'"))
		}
	}
	return b.String()
}

// parseFreeze reads the record of a freeze. A user without root can have two, and then that of the whole host comes first.
func parseFreeze(h *Host, record string) error {
	if h.Freeze != nil {
		return nil
	}
	f, ok := parseFreezeRecord(record)
	if !ok {
		f = Freeze{Unreadable: true}
	}
	h.Freeze = &f
	return nil
}

func parseFreezeRecord(record string) (Freeze, bool) {
	var f Freeze
	err := json.Unmarshal([]byte(record), &f)
	isComplete := !f.Time.IsZero() && f.By.User != ""
	// Go reads some times that it refuses to write, which would cost us the status.
	return Freeze{By: f.By.Plain(), Time: f.Time, Reason: f.Reason}, err == nil && isComplete && f.Line() != ""
}

// FreezeEvent is a line of the history that a host keeps of its freezes.
type FreezeEvent struct {
	Freeze
	// Lifted says that this person has lifted a freeze at this time.
	Lifted bool
}

// ParseFreezeEvents reads the lines "frozen JSON" and "lifted JSON". It skips those that are torn, or that a later release has added.
func ParseFreezeEvents(history string) (all []FreezeEvent) {
	for line := range strings.Lines(history) {
		event, record, _ := strings.Cut(line, " ")
		if f, ok := parseFreezeRecord(record); ok && (event == "frozen" || event == "lifted") {
			all = append(all, FreezeEvent{Freeze: f, Lifted: event == "lifted"})
		}
	}
	return all
}
