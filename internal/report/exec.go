package report

import (
	"bytes"
	"cmp"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Stream is one of the two outputs of a command.
type Stream string

const (
	Stdout Stream = "stdout"
	Stderr Stream = "stderr"
)

// Output is a line that a command printed, or a part of one.
type Output struct {
	Time   time.Time `json:"time"`
	Node   string    `json:"node"`
	Stream Stream    `json:"stream"`
	// Text is the line without its end, if it is valid UTF-8.
	Text string `json:"text"`
	// Bytes replaces Text if it is not.
	Bytes []byte `json:"bytes,omitempty"`
	// Open is set if the line does not end here: the next record of this stream continues it, or
	// the output ended without a line end.
	Open bool `json:"open,omitempty"`
}

// NewOutput makes a record of a part of a stream.
func NewOutput(node string, stream Stream, piece []byte, open bool) Output {
	o := Output{Time: time.Now(), Node: node, Stream: stream, Open: open}
	if utf8.Valid(piece) {
		o.Text = string(piece)
	} else {
		o.Bytes = bytes.Clone(piece)
	}
	return o
}

// Exec says how a command ended on a node.
type Exec struct {
	Time time.Time `json:"time"`
	Node string    `json:"node"`
	// Status is the exit status; null if unknown. From 128 on, a signal ended the command.
	Status *int `json:"status"`
	// Verdict says why there is no status; else empty. With timed-out and unknown the command had
	// started, and the host was told to stop it; with all others it had not.
	Verdict verdict.Verdict `json:"verdict,omitempty"`
	// NoEntries says that logs has read the journal, and that its status is 1 only because nothing matched.
	NoEntries bool `json:"noEntries,omitempty"`
	// Reason says what deploy-ssh saw.
	Reason  message.Text `json:"reason,omitempty"`
	Notes   []string     `json:"notes,omitempty"`
	Seconds float64      `json:"seconds"`
}

// Good reports whether the command exited with 0.
func (e Exec) Good() bool { return e.Status != nil && *e.Status == 0 }

// Ending describes how it ended.
func (e Exec) Ending() message.Text {
	switch {
	case e.Status != nil:
		return message.Of(fmt.Sprintf("exit status %d", *e.Status))
	case e.Reason != nil:
		return message.Of(string(e.Verdict)+": ", e.Reason)
	}
	return message.Of(string(e.Verdict))
}

// maxLine is the length at which [Pieces] and [Lines] break a line.
const maxLine = 16 << 10

// Pieces is a writer that calls a function for each line, without its end, and for each part
// of a line that is longer than 16 KiB. It is not safe for concurrent use.
type Pieces struct {
	// Piece gets the bytes, which it must not keep. open says that the line goes on.
	Piece func(piece []byte, open bool)
	// Longest, if not 0, replaces the limit of 16 KiB.
	Longest int
	rest    []byte
}

// Write never fails.
func (l *Pieces) Write(p []byte) (int, error) {
	l.rest = append(l.rest, p...)
	from, longest := 0, cmp.Or(l.Longest, maxLine)
	for {
		rest := l.rest[from:]
		i := bytes.IndexByte(rest[:min(len(rest), longest+1)], '\n')
		switch {
		case i >= 0:
			l.Piece(rest[:i], false)
			from += i + 1
		case len(rest) > longest:
			n := wholeChars(rest[:longest])
			l.Piece(rest[:n], true)
			from += n
		default:
			l.rest = append(l.rest[:0], rest...)
			return len(p), nil
		}
	}
}

// Flush passes on an unfinished last line.
func (l *Pieces) Flush() {
	if len(l.rest) > 0 {
		l.Piece(l.rest, true)
		l.rest = nil
	}
}

// wholeChars is the length of b without an incomplete character at its end.
func wholeChars(b []byte) int {
	for n := len(b) - 1; n >= 0 && n >= len(b)-utf8.UTFMax; n-- {
		if utf8.RuneStart(b[n]) {
			if !utf8.FullRune(b[n:]) {
				return n
			}
			break
		}
	}
	return len(b)
}
