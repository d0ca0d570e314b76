package screen

import (
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Colours says whether a stream shows colours. Its methods return a text in the colour for good,
// bad or unknown. They use the terminal's own palette, which fits its background. Call them after
// [Printable] and after measuring the text.
type Colours bool

// Good is green.
func (c Colours) Good(text string) string { return c.paint("32", text) }

// Bad is red.
func (c Colours) Bad(text string) string { return c.paint("31", text) }

// Unknown is yellow.
func (c Colours) Unknown(text string) string { return c.paint("33", text) }

// Bold marks our own commands, which no host can imitate.
func (c Colours) Bold(text string) string { return c.paint("1", text) }

// Of is the colour of a verdict. A node that was not started has none.
func (c Colours) Of(v verdict.Verdict, text string) string {
	switch v.Row().Class {
	case verdict.Good:
		return c.Good(text)
	case verdict.Failed:
		return c.Bad(text)
	case verdict.Open:
		return c.Unknown(text)
	}
	return text
}

func (c Colours) paint(code, text string) string {
	if !c || text == "" {
		return text
	}
	return "\x1b[" + code + "m" + text + "\x1b[0m"
}
