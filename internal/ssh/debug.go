package ssh

import (
	"io"
	"regexp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// ofDebugLog matches the lines that ssh prints only with -v. Those of the level VERBOSE have no common prefix.
var ofDebugLog = regexp.MustCompile(`^(?:debug\d: |OpenSSH_\d|Authenticated (?:to|using) |Transferred: sent |Bytes per second: |Killed by signal )`)

// longestLine bounds a line that a host never ends.
const longestLine = 16 << 10

// debugLog takes the standard error of ssh -v. It shows every line, and passes on those that ssh prints without -v, too.
func debugLog(show func(string), words io.Writer) *child.Lines {
	return &child.Lines{Most: longestLine, Line: func(line string) {
		show(strings.TrimRight(line, "\r\n"))
		if !ofDebugLog.MatchString(line) {
			_, _ = io.WriteString(words, line) // it is in memory
		}
	}}
}

// logging returns the first arguments and the standard error of an ssh whose messages go to words. Call flush when it has ended.
func (d dialer) logging(words io.Writer) (args []string, stderr io.Writer, flush func()) {
	args = []string{"-F", d.file("config")}
	trace := d.Settings.Remote.Trace
	if trace == nil {
		return args, words, func() {}
	}
	l := debugLog(func(line string) { trace("ssh "+d.Settings.Host, line) }, words)
	return append(args, "-v"), l, l.Flush
}
