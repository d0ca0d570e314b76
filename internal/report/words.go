package report

import (
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Counted is a number with its noun: "1 node", "2 nodes".
func Counted(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// Some lists names for a person, however many there are.
func Some(names []string) string { return lists.Some(names, 20, 20) }

// When is a time for a person. Its zone is an offset, because abbreviations such as IST are ambiguous.
func When(t time.Time) string { return t.Local().Format("2006-01-02 15:04:05 -0700") }

// Generations names generations by their rising numbers, such as "generations 1-4, 7".
func Generations(numbers []int) string {
	var spans []string
	for i := 0; i < len(numbers); i++ {
		span, first := fmt.Sprint(numbers[i]), i
		for i+1 < len(numbers) && numbers[i+1] == numbers[i]+1 {
			i++
		}
		if i > first {
			span += fmt.Sprintf("-%d", numbers[i])
		}
		spans = append(spans, span)
	}
	if len(numbers) == 1 {
		return "generation " + spans[0]
	}
	return "generations " + strings.Join(spans, ", ")
}

var (
	// nixpkgsCommit ends a version such as 26.05.20260712.1a2b3c4.
	NixpkgsCommit = regexp.MustCompile(`\.[0-9a-f]{7,}$`)
	longCommit    = regexp.MustCompile(`^([0-9a-f]{8})[0-9a-f]+`)
)

// ShortRevision is enough of a commit's hash for git to find it.
func ShortRevision(revision string) string { return longCommit.ReplaceAllString(revision, "$1") }

// Printable makes line ends, other control characters and invalid bytes visible, except tabs. Use
// it for every text of a host, a program or a file.
func Printable(s string) string { return strings.ReplaceAll(PrintableLines(s), "\n", `\n`) }

// PrintLine writes one line, whatever the arguments contain.
func PrintLine(w io.Writer, format string, args ...any) {
	fmt.Fprintln(w, Printable(fmt.Sprintf(format, args...)))
}

// PrintableLines is [Printable] but for line ends. The caller must keep the later lines from passing for ours.
func PrintableLines(s string) string {
	return escapeHidden(strings.ToValidUTF8(s, "�"), func(r rune) string { return strings.Trim(strconv.QuoteRuneToASCII(r), "'") })
}

func escapeHidden(s string, escape func(rune) string) string {
	if !strings.ContainsFunc(s, hidden) {
		return s
	}
	var b strings.Builder
	for _, r := range s {
		if hidden(r) {
			b.WriteString(escape(r))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}

// hidden reports whether a character controls a terminal or is invisible: controls (Cc), formats (Cf) such as
// those that change the direction of text, and the separators at which some viewers of logs begin a line (Zl, Zp).
func hidden(r rune) bool {
	return r != '\n' && r != '\t' && (unicode.IsControl(r) || r >= utf8.RuneSelf && unicode.In(r, unicode.Cf, unicode.Zl, unicode.Zp))
}

// SystemName is a store path without its directory and hash.
func SystemName(toplevel string) string {
	name := toplevel[strings.LastIndex(toplevel, "/")+1:]
	if len(name) > 33 && name[32] == '-' {
		return name[33:]
	}
	return name
}
