package redact

import (
	"bytes"
	"io"
	"strings"
)

const (
	// mostHeld is how much of a line a [Writer] holds back.
	mostHeld = 64 << 10
	// reach is how much of a longer line it still holds back. That has room for each piece of a
	// secret, however it is escaped, and for most URLs.
	reach = 4 << 10
)

// Writer passes text on without its secrets, whole line by whole line. So it finds a secret that
// arrives in pieces, too. It is for one goroutine.
type Writer struct {
	redactor Redactor
	to       io.Writer
	held     []byte
}

// Writer returns a writer to w. Its Close writes the last line, if that has no end.
func (r Redactor) Writer(w io.Writer) *Writer { return &Writer{redactor: r, to: w} }

// Write implements [io.Writer].
func (w *Writer) Write(p []byte) (int, error) {
	w.held = append(w.held, p...)
	whole := 0
	if end := bytes.LastIndexByte(p, '\n'); end >= 0 {
		whole = len(w.held) - len(p) + end + 1
	} else if len(w.held) > mostHeld {
		head, tail := w.split(string(w.held))
		w.held, whole = []byte(head+tail), len(head)
	}
	return len(p), w.pass(whole)
}

// split divides a long line into a redacted head and a tail to hold back. The tail may end in the first part of a secret.
// It stays unredacted if possible, because the rest of that secret might not be recognised without it.
func (w *Writer) split(line string) (head, tail string) {
	redacted := w.redactor.Text(line)
	for length := reach; length < mostHeld; length *= 2 {
		tail = line[len(line)-length:]
		// This fails if the tail begins inside a secret.
		if head, ok := strings.CutSuffix(redacted, w.redactor.Text(tail)); ok {
			return head, tail
		}
	}
	at := max(0, len(redacted)-reach)
	return redacted[:at], redacted[at:]
}

// Close implements [io.Closer]. It doesn't close the writer behind it.
func (w *Writer) Close() error { return w.pass(len(w.held)) }

func (w *Writer) pass(n int) error {
	if n == 0 {
		return nil
	}
	_, err := io.WriteString(w.to, w.redactor.Text(string(w.held[:n])))
	w.held = append(w.held[:0], w.held[n:]...)
	return err
}
