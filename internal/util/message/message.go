// Package message has the parts of a result that screens treat in a special way. Code goes by their kind, and never looks for
// their words. It is pure.
package message

import (
	"cmp"
	"slices"
	"strings"
)

// Kind says what a message is about.
type Kind string

const (
	// Downgrade says that an older program runs on newer data, or that a reboot or a rollback would start one.
	Downgrade     Kind = "downgrade"
	RefusedDanger Kind = "refused-danger"
	ReplacedWork  Kind = "replaced-work"
	OldSecret     Kind = "old-secret"
	// UnitLog quotes the journal of a failed unit, and Output a step, a check or the switch.
	UnitLog Kind = "unit-log"
	Output  Kind = "output"
	// FailedUnits only lists them.
	FailedUnits Kind = "failed-units"
	// HostLog names the file on the host that has the output of the switch.
	HostLog Kind = "host-log"
)

// important are the kinds that every format shows, however short it is.
var important = []Kind{Downgrade, RefusedDanger, ReplacedWork, OldSecret}

// Message is a part of a reason, or a note.
type Message struct {
	// Kind is "downgrade", "refused-danger", "replaced-work", "old-secret", "unit-log", "output", "failed-units" or "host-log".
	// Later releases may add more.
	Kind Kind `json:"kind"`
	// Text has deploy-ssh's own words.
	Text string `json:"text"`
	// Quote has another program's words, which may contain anything, even a secret.
	Quote string `json:"quote,omitempty"`
	// Units are those that it is about.
	Units []string `json:"units,omitempty"`
	// File is the one on the host that it is about.
	File string `json:"file,omitempty"`
}

// Quoting is a message about what a program has printed.
func Quoting(text, quote string) Message { return Message{Kind: Output, Text: text, Quote: quote} }

// String is the message as it appears in a reason or a note.
func (m Message) String() string {
	if m.Quote == "" {
		return m.Text
	}
	return m.Text + ": " + m.Quote
}

// Error lets a message travel inside an error.
func (m Message) Error() string { return m.String() }

// List has the messages of one result.
type List []Message

// Of returns those of some kinds.
func (l List) Of(kinds ...Kind) List {
	return slices.DeleteFunc(slices.Clone(l), func(m Message) bool { return !slices.Contains(kinds, m.Kind) })
}

// Important returns those that no format may leave out.
func (l List) Important() List { return l.Of(important...) }

// Strings has the string of each message.
func (l List) Strings() (all []string) {
	for _, m := range l {
		all = append(all, m.String())
	}
	return all
}

// WithoutQuotes leaves only our own words of these messages in a reason or a note.
func (l List) WithoutQuotes(text string) string {
	// One quote can be the beginning of another.
	longestFirst := slices.SortedFunc(slices.Values(l), func(a, b Message) int { return cmp.Compare(len(b.Quote), len(a.Quote)) })
	for _, m := range longestFirst {
		if m.Quote != "" {
			text = strings.ReplaceAll(text, m.String(), m.Text+" (see the log)")
		}
	}
	return text
}
