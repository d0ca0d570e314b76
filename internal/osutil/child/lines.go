package child

import "bytes"

// Lines is a writer that passes on each line with its end, and the beginning of one that has grown beyond Most bytes.
// It is not safe for concurrent use.
type Lines struct {
	Most int
	Line func(string)
	rest []byte
}

func (l *Lines) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		if l.rest = append(l.rest, part...); part[len(part)-1] == '\n' || len(l.rest) > l.Most {
			l.Flush()
		}
	}
	return len(p), nil
}

// Flush passes on a last line that has no end.
func (l *Lines) Flush() {
	if len(l.rest) > 0 {
		l.Line(string(l.rest))
	}
	l.rest = l.rest[:0]
}
