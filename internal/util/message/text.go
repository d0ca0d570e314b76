package message

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Text is a reason or a note. It consists of parts, so that it always knows which words are ours and which are quoted.
// An empty text is nil.
type Text []Message

// Of puts a text together. A string counts as our own words, and a [Message] or a [Text] keeps its parts. An error keeps
// the quote that it wraps. Anything else, such as a [Quote], is private.
func Of(parts ...any) (t Text) {
	for _, part := range parts {
		switch part := part.(type) {
		case string:
			t = t.with(Message{Text: part})
		case Message:
			t = t.with(part)
		case Text:
			t = t.with(part...)
		case error:
			t = t.with(ofError(part)...)
		default:
			t = t.with(Message{Kind: Excerpt, Text: seeLog, Quote: Quote(fmt.Sprint(part))})
		}
	}
	return t
}

// with appends parts, and merges neighbours that are only our own words.
func (t Text) with(parts ...Message) Text {
	for _, m := range parts {
		switch last := len(t) - 1; {
		case m.Whole() == "":
		case last >= 0 && t[last].Kind == "" && m.Kind == "":
			t[last].Text += m.Text
		default:
			t = append(t, m)
		}
	}
	return t
}

// QuotingError is an error whose message contains a text with a quote.
type QuotingError interface {
	error
	Quoted() Text
}

// ofError finds the wrapped texts in the error's message. If a wrapper has changed one, the whole message is private.
func ofError(err error) (t Text) {
	rest := err.Error()
	for _, quoted := range quotesIn(err) {
		before, after, found := strings.Cut(rest, quoted.Whole())
		if !found {
			return Of(Quote(err.Error()))
		}
		t, rest = Of(t, before, quoted), after
	}
	return Of(t, rest)
}

// quotesIn returns the text of each outermost [QuotingError] in an error's tree, in order.
func quotesIn(err error) (all []Text) {
	if quoting, ok := err.(QuotingError); ok && quoting.Quoted() != nil {
		return []Text{quoting.Quoted()}
	}
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		for _, part := range joined.Unwrap() {
			all = append(all, quotesIn(part)...)
		}
	} else if err != nil {
		all = quotesIn(errors.Unwrap(err))
	}
	return all
}

// EndingIn is a text of ours that may end with this quote.
func EndingIn(text, quote string) Text {
	ours := strings.TrimSuffix(text, quote)
	return Of(ours, Quote(text[len(ours):]))
}

// Unexpected keeps an error private that may quote the answer which it is about; nil stays nil.
func Unexpected(err error) error {
	if err == nil {
		return nil
	}
	return Message{Kind: Excerpt, Text: "unexpected answer " + seeLog, Quote: Quote(err.Error())}
}

// Err is the text as an error that wraps no other.
func (t Text) Err() error { return Message{Kind: Excerpt, Text: t.Public(), Quote: Quote(t.Whole())} }

// Join puts a separator between those texts that are not empty.
func Join(separator string, texts ...Text) (joined Text) {
	for _, t := range texts {
		if joined != nil {
			t = t.After(separator)
		}
		joined = Of(joined, t)
	}
	return joined
}

// After puts our words before a text, unless that is empty.
func (t Text) After(words string) Text {
	if t == nil {
		return nil
	}
	return Of(words, t)
}

// Whole is the text with its quotes, for the user's own terminal, logs and reports.
func (t Text) Whole() string { return t.each(Message.Whole) }

// Public is the text without its quotes, for the formats that pass through other people's services.
func (t Text) Public() string { return t.each(Message.Public) }

// WithoutQuotes is the public text in parts, which keep their kinds.
func (t Text) WithoutQuotes() (public Text) {
	for _, m := range t {
		m.Text, m.Quote = m.Public(), ""
		if m.isExcerpt() {
			m.Kind = ""
		}
		public = public.with(m)
	}
	return public
}

// String is [Text.Public], so that formatting a text can't turn a quote into our own words.
func (t Text) String() string { return t.Public() }

func (t Text) each(words func(Message) string) string {
	return strings.Join(lists.Map(t, words), "")
}

// Edit applies a function to the whole text and to the public one, for example to shorten both.
func (t Text) Edit(edit func(string) string) Text {
	whole, public := edit(t.Whole()), edit(t.Public())
	switch whole {
	case t.Whole():
		return t
	case public:
		return Of(whole)
	}
	return Of(Message{Kind: Excerpt, Text: public, Quote: Quote(whole)})
}

// FirstLine is the text up to its first line break.
func (t Text) FirstLine() Text {
	return t.Edit(func(text string) string {
		first, _, _ := strings.Cut(text, "\n")
		return first
	})
}

// EndOfOutput shortens each quoted output of several lines to its last n, because programs print their error last. Those begin on
// a new line, so the first line of the text doesn't present a program's greeting as the cause.
func (t Text) EndOfOutput(n int) Text {
	t = slices.Clone(t)
	for i, m := range t {
		if m.IsLongOutput() {
			lines := slices.DeleteFunc(strings.Split(string(m.Quote), "\n"), func(line string) bool { return strings.TrimSpace(line) == "" })
			t[i].Quote = Quote("…\n" + strings.Join(lines[max(0, len(lines)-n):], "\n"))
		}
	}
	return t
}

// MarshalText writes the whole text.
func (t Text) MarshalText() ([]byte, error) { return []byte(t.Whole()), nil }

// UnmarshalText reads a text whose parts are unknown, so all of it is private.
func (t *Text) UnmarshalText(whole []byte) error {
	*t = Of(Message{Kind: Unsplit, Quote: Quote(whole)})
	return nil
}

// Notes are the remarks about a node.
type Notes []Text

// Each makes a note of each of our own sentences that is not empty.
func Each(sentences ...string) Notes { return Notes(nil).Add(sentences...) }

// Add returns the notes with each of our own sentences that is not empty. It never writes to its receiver.
func (n Notes) Add(sentences ...string) Notes {
	n = slices.Clip(n)
	for _, sentence := range sentences {
		if sentence != "" {
			n = append(n, Of(sentence))
		}
	}
	return n
}

// Whole has the whole text of each note.
func (n Notes) Whole() []string {
	return lists.Map(n, Text.Whole)
}
