// Package message has the reasons and notes that deploy-ssh reports. Each is a [Text] of parts: our own words, and quotes of
// other programs, which are private. Code goes by the kind of a part, and never looks for its words. It is pure.
package message

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Quote is what another program has printed: a journal, or the output of a switch, a step, a boot loader or sudo. It may
// contain anything, even a secret.
type Quote string

// Kind says what a message is about. It is empty for our own plain words.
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
	// Excerpt is a quote without words of ours, such as lines of a log. Its Text replaces it in public.
	Excerpt Kind = "excerpt"
	// Unsplit is like Excerpt, for a whole text that was stored without its parts.
	Unsplit Kind = "unsplit"
)

// important are the kinds that every format shows, however short it is.
var important = []Kind{Downgrade, RefusedDanger, ReplacedWork, OldSecret}

// Message is a part of a [Text].
type Message struct {
	// Kind is "downgrade", "refused-danger", "replaced-work", "old-secret", "unit-log", "output", "failed-units" or "host-log".
	// In parts, it can also be "excerpt", or empty for plain words. Later releases may add more.
	Kind Kind `json:"kind"`
	// Text has deploy-ssh's own words.
	Text string `json:"text"`
	// Quote has another program's words, which may contain anything, even a secret.
	Quote Quote `json:"quote,omitempty"`
	// Units are those that it is about.
	Units []string `json:"units,omitempty"`
	// File is the one on the host that it is about.
	File string `json:"file,omitempty"`
}

// Quoting is a message about what a program has printed.
func Quoting[Q ~string](text string, quote Q) Message {
	return Message{Kind: Output, Text: text, Quote: Quote(quote)}
}

// QuoteMark begins a line of a reason that comes from a host's log.
const QuoteMark = "  | "

// Lines quotes the lines of a log, each on a new line. They leave no trace in public.
func Lines[Q ~string](lines ...Q) Message {
	var b strings.Builder
	for _, line := range lines {
		b.WriteString("\n" + QuoteMark + string(line))
	}
	return Message{Kind: Excerpt, Quote: Quote(b.String())}
}

const seeLog = "(see the log)"

// Withheld stands for a quote that may have a secret which the run doesn't know.
const Withheld = "(withheld; this run has not read the secrets)"

func (m Message) isExcerpt() bool { return m.Kind == Excerpt || m.Kind == Unsplit }

// IsLongOutput reports whether the message quotes several lines that a program has printed.
func (m Message) IsLongOutput() bool {
	return m.Kind == Output && strings.Contains(string(m.Quote), "\n")
}

// Whole is the message with its quote.
func (m Message) Whole() string {
	switch {
	case m.isExcerpt():
		return string(m.Quote)
	case m.Quote == "":
		return m.Text
	}
	return m.Text + ": " + string(m.Quote)
}

// Public is the message without its quote.
func (m Message) Public() string {
	if m.isExcerpt() || m.Quote == "" {
		return m.Text
	}
	return m.Text + " " + seeLog
}

// Error and Quoted let a message travel inside an error.
func (m Message) Error() string { return m.Whole() }
func (m Message) Quoted() Text  { return Of(m) }

// List has the messages of one result.
type List []Message

// In returns each part of the texts that has a kind of its own, once. An output counts only if it has a quote.
func In(texts ...Text) (found List) {
	seen := map[string]bool{}
	for _, m := range slices.Concat(texts...) {
		isPlain := m.Kind == "" || m.isExcerpt() || (m.Kind == Output && m.Quote == "")
		if !isPlain && !seen[m.Whole()] {
			seen[m.Whole()] = true
			found = append(found, m)
		}
	}
	return found
}

// Notes makes a note of each message.
func (l List) Notes() Notes {
	return lists.Map(l, Message.Quoted)
}

// Of returns those of some kinds.
func (l List) Of(kinds ...Kind) List {
	return slices.DeleteFunc(slices.Clone(l), func(m Message) bool { return !slices.Contains(kinds, m.Kind) })
}

// Important returns those that no format may leave out.
func (l List) Important() List { return l.Of(important...) }

// Strings has the string of each message.
func (l List) Strings() []string {
	return lists.Map(l, Message.Whole)
}
