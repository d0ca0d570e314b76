package ssh

import (
	"bytes"
	"io"
	"regexp"
	"strings"
)

// ofDebugLog matches the lines that ssh prints only with -v. Those of the level VERBOSE have no common prefix.
var ofDebugLog = regexp.MustCompile(`^(?:debug\d: |OpenSSH_\d|Authenticated (?:to|using) |Transferred: sent |Bytes per second: |Killed by signal )`)

// longestLine bounds a line that a host never ends.
const longestLine = 16 << 10

// debugLog takes the standard error of ssh -v. It shows every line, and passes on those that ssh prints without -v, too.
type debugLog struct {
	show  func(string)
	words io.Writer
	line  []byte
}

func (l *debugLog) Write(p []byte) (int, error) {
	for part := range bytes.Lines(p) {
		if l.line = append(l.line, part...); part[len(part)-1] == '\n' || len(l.line) > longestLine {
			l.flush()
		}
	}
	return len(p), nil
}

func (l *debugLog) flush() {
	if len(l.line) == 0 {
		return
	}
	l.show(strings.TrimRight(string(l.line), "\r\n"))
	if !ofDebugLog.Match(l.line) {
		_, _ = l.words.Write(l.line) // it is in memory
	}
	l.line = l.line[:0]
}

// logging returns the first arguments and the standard error of an ssh whose messages go to words. Call flush when it has ended.
func (id *Identity) logging(words io.Writer) (args []string, stderr io.Writer, flush func()) {
	args = []string{"-F", id.file("config")}
	trace := id.Settings.Remote.Trace
	if trace == nil {
		return args, words, func() {}
	}
	l := &debugLog{words: words, show: func(line string) { trace("ssh "+id.Settings.Host, line) }}
	return append(args, "-v"), l, l.flush
}
