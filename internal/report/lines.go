package report

import (
	"bytes"
	"unicode/utf8"

	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// Lines is a writer that calls a function for each line, without its end. It breaks very long
// lines, with a mark on both sides. It is not safe for concurrent use.
type Lines struct {
	Line   func(string)
	pieces Pieces
	broken bool // the next piece goes on with a line
}

// Write never fails.
func (l *Lines) Write(p []byte) (int, error) {
	l.pieces.Piece = l.piece
	return l.pieces.Write(p)
}

// Flush passes on an unfinished last line.
func (l *Lines) Flush() { l.pieces.Flush() }

func (l *Lines) piece(piece []byte, open bool) {
	text := string(bytes.TrimRight(piece, "\r"))
	if l.broken {
		text = redact.Cut + text
	}
	if l.broken = open && len(piece) > maxLine-utf8.UTFMax; l.broken {
		text += redact.Cut
	}
	l.Line(text)
}
