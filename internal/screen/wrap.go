package screen

import (
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/charmbracelet/x/ansi"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// programs are those whose command lines our sentences contain.
const programs = `(?:deploy-ssh|git|ssh|ssh-[a-z]+|nix|nix-[a-z-]+|systemctl|journalctl|passwd|chage|mount)`

var (
	// unbroken matches what stays on one line, with the blanks before it: a quotation in backticks,
	// a command in brackets, or a word.
	unbroken = regexp.MustCompile("\\s*(?:\\(?`[^`']+`\\S*|\\(" + programs + ` [^)]+\)\S*|\S+)`)
	// lastCommand matches a sentence that ends with a colon and a command.
	lastCommand = regexp.MustCompile(`^(.*?(?:[Oo]n the host(?: as \S+)?|on the deployer|the step's stdin|git|[Rr]un|with|after|generations|it|one):)( (?:` + programs + `|sudo|doas|su|run0|export) .*)$`)
	// verbatim matches indented lines and those of a builder's log, and field those of them that have a label, such as "  shown: ".
	verbatim = regexp.MustCompile(`^[\s>]`)
	field    = regexp.MustCompile(`^  ([a-z]+( [a-z]+)?|nodes\.\S+): `)
	anyWord  = regexp.MustCompile(` ?[^ ]+`)
	// blanks become one, so that no text of a host can line up with our commands. A mark between them takes no room.
	blanks = regexp.MustCompile(`[` + blank + `][` + blank + `\p{M}]*`)
)

// blank are the characters that fonts draw as one.
const blank = `\s\p{Z}\x{115f}\x{1160}\x{2800}\x{3164}\x{ffa0}\x{1d159}`

// Flow lays a text out after head, with under before its later lines, and ends the last line. It
// breaks lines at blanks to fit width, unless that is 0. An indented line is a command or a line of
// configuration. It stays whole, because people can paste a line that the terminal has
// broken, but not one that we have.
func Flow(head, text, under string, width int) string {
	var b strings.Builder
	for line := range strings.SplitSeq(strings.TrimRight(report.PrintableLines(text), "\n"), "\n") {
		hang, pieces := under, []string{line}
		quote, quoted := strings.CutPrefix(line, message.QuoteMark)
		switch {
		case quoted && width == 0:
		case quoted:
			head, hang, pieces = head+message.QuoteMark, under+message.QuoteMark, anyWord.FindAllString(blanks.ReplaceAllString(quote, " "), -1)
		case field.MatchString(line):
			hang, pieces = under+"    ", breakable(line)
		case verbatim.MatchString(line):
			hang += "    "
		default:
			pieces = breakable(blanks.ReplaceAllString(line, " "))
		}
		if width == 0 { // adding them one by one would copy a long line for each word
			pieces = []string{strings.Join(pieces, "")}
		}
		for i, piece := range pieces {
			if width > 0 && Columns(head+piece) > width && (i > 0 || Columns(head) > len(hang)) {
				b.WriteString(strings.TrimRight(head, " ") + "\n")
				head, piece = hang, strings.TrimLeft(piece, " \t")
			}
			head += piece
		}
		b.WriteString(strings.TrimRight(head, " ") + "\n")
		head = under
	}
	return b.String()
}

// Wrap breaks a message at blanks for a terminal of this width; 0 leaves it as it is.
func Wrap(text string, width int) string {
	if width == 0 {
		return text
	}
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(Flow("", line, "  ", width))
	}
	return b.String()
}

const mostBrackets = 20

// breakable splits a line where it may be broken.
func breakable(line string) []string {
	// Each bracket that never closes costs a search to the end of the line.
	pieces := unbroken
	if strings.Count(line, "(") > mostBrackets {
		pieces = anyWord
	}
	if m := lastCommand.FindStringSubmatch(line); m != nil {
		return append(pieces.FindAllString(m[1], -1), m[2])
	}
	return pieces.FindAllString(line, -1)
}

// Columns is the width of a line, which may have [Colours].
func Columns(line string) int { return ansi.StringWidth(line) }

// Height is how many rows a text takes on a terminal.
func Height(text string, width int) (rows int) {
	for line := range strings.Lines(text) {
		rows += 1 + max(Columns(strings.TrimSuffix(line, "\n"))-1, 0)/width
	}
	return rows
}

func Padded(text string, width int) string {
	return text + strings.Repeat(" ", max(width-Columns(text), 0))
}

// Fill joins words to lines. A word that is longer than a line stays whole, because a broken
// path is useless.
func Fill(words []string, width int, indent string) string {
	var b strings.Builder
	used := 0
	for _, word := range words {
		n := utf8.RuneCountInString(word)
		switch {
		case used == 0:
		case used+1+n > width:
			b.WriteString("\n" + indent)
			used = 0
		default:
			b.WriteByte(' ')
			used++
		}
		b.WriteString(word)
		used += n
	}
	return b.String()
}
