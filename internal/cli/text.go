package cli

import (
	"fmt"
	"io"
	"regexp"

	"golang.org/x/sys/unix"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// say writes a message, without the passwords and tokens of URLs: errors quote Nix. They also quote
// the map, so control characters are made visible, and only the first line begins at the margin.
func say(w io.Writer, format string, args ...any) {
	text := report.PrintableLines(redact.Redactor{}.Text(fmt.Sprintf("deploy-ssh: "+format, args...)))
	indent := ""
	if atMargin.MatchString(text) {
		indent = "  "
	}
	wrapped := screen.Wrap(text+"\n", max(widthOf(w)-len(indent), 0))
	_, _ = io.WriteString(w, laterLine.ReplaceAllString(wrapped, "\n"+indent+"$1"))
}

var atMargin, laterLine = regexp.MustCompile(`\n ?[^ \n]`), regexp.MustCompile(`\n(.)`)

func printJSON(w io.Writer, v any) error {
	encoder := report.NewEncoder(w)
	encoder.SetIndent("", "  ")
	return encoder.Encode(v)
}

// minWidth is the narrowest terminal that text is laid out for.
const minWidth = 40

// widthOf is the width of the terminal that w writes to; 0 when w is not a terminal.
func widthOf(w io.Writer) int {
	file, ok := w.(interface{ Fd() uintptr })
	if !ok {
		return 0
	}
	size, err := unix.IoctlGetWinsize(int(file.Fd()), unix.TIOCGWINSZ)
	if err != nil || size.Col == 0 {
		return 0
	}
	return max(int(size.Col), minWidth)
}

// colours decides whether w shows colours: only a terminal does, and see https://no-color.org.
func (p Process) colours(w io.Writer) screen.Colours {
	return widthOf(w) > 0 && p.getenv("NO_COLOR") == "" && p.getenv("TERM") != "dumb"
}
