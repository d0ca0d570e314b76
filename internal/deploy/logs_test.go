package deploy

import (
	"io"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func TestEmptyJournalIsNoFailure(t *testing.T) {
	for _, tt := range []struct {
		stdout, stderr string
		status         int
		want           bool
	}{
		{"", "", 1, true},
		{"-- No entries --\n", "Hint: You are not seeing all messages.\n      Pass -q.\n", 1, true},
		{"", noSuchUnit + "\n", 1, true},
		{"", "Bad pattern\nHint: none\n", 1, false},
		{"an entry\n-- Boot 1 --\n", "", 1, false},
		{"", "", 137, false},
		{"", "", 0, false},
	} {
		var j journalOutput
		discard := func([]byte, bool) {}
		stdout, stderr := &report.Pieces{Piece: discard}, &report.Pieces{Piece: discard}
		j.watch(nil, stdout, stderr)
		_, _ = io.WriteString(stdout, tt.stdout)
		_, _ = io.WriteString(stderr, tt.stderr)
		if got := j.noEntries(tt.status); got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}

func TestJournalWithoutTerminalCodes(t *testing.T) {
	for _, tt := range []struct{ format, line, want string }{
		{"short", "app[1]: loading\r\x1b[KERROR: no port", "app[1]: loading ERROR: no port"},
		{"cat", "\x1b]0;title\a\x1b[1;31mred\x1b[0m\r", "red"},
		{"cat", "a\tb \xff", "a\tb \xff"},
		{"export", "\r\x00\x1b[K", "\r\x00\x1b[K"},
	} {
		var got string
		stdout := &report.Pieces{Piece: func(line []byte, _ bool) { got = string(line) }}
		new(journalOutput).watch([]string{"--output=" + tt.format}, stdout, &report.Pieces{})
		_, _ = io.WriteString(stdout, tt.line+"\n")
		if got != tt.want {
			t.Errorf("%q: got %q, want %q", tt.line, got, tt.want)
		}
	}
}
