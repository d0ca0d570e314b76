package plan

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// file adds a file. Hosts have the same change if they gain and lose the same lines. In whole diffs the lines around these
// must be the same, too: a setting means something else in another block.
func (p *page) file(label, text string, c *files.Change) {
	e := entry{label: label, text: report.Printable(text), kind: fileLine, file: c}
	var key strings.Builder
	key.WriteString(e.text + "\n" + c.Rest + "\n")
	for _, line := range hunkLines(c.Unified) {
		if (p.wholeDiffs || !strings.HasPrefix(line, " ")) && !strings.HasPrefix(line, "@") {
			key.WriteString(line + "\n")
		}
	}
	e.key = key.String()
	p.entries = append(p.entries, e)
}

var withheldWords = map[files.Withheld]string{
	files.Private: "private, not shown", files.Secret: "secret, not shown", files.Large: "too large to show", files.Binary: "binary",
	files.Unread: "not shown", files.Encrypted: "encrypted", files.Source: "source file, not shown",
}

// fileWords is a line such as "nginx.conf +2 −1 (nginx.service)".
func fileWords(c files.Change) string {
	remarks := []string{someUsers(c.UsedBy), c.Note, withheldWords[c.Withheld]}
	if c.Kind == files.Put {
		remarks[0] = "step " + remarks[0]
	}
	if c.Package != "" {
		remarks = append(remarks, "from "+c.Package)
	}
	return nameAndExtent(fileName(c), c) + bracketed(slices.Insert(remarks, 0, inScope(c.Scope))...)
}

// fileName leaves out a folder that is named after the file, as those of writeTextDir are.
func fileName(c files.Change) string {
	if inner, ok := strings.CutPrefix(c.Name, c.Folder+"/"); ok && path.Base(inner) == c.Folder {
		return inner
	}
	return c.Name
}

// nameAndExtent is the name of a file, and how much of it changes.
func nameAndExtent(name string, c files.Change) string {
	if c.State != files.Changed || c.Added+c.Removed == 0 {
		name += " " + string(c.State)
	}
	if c.Added > 0 {
		name += fmt.Sprintf(" +%d", c.Added)
	}
	if c.Removed > 0 {
		name += fmt.Sprintf(" −%d", c.Removed)
	}
	return name
}

func someUsers(users []string) string { return lists.Some(users, 3, 1) }

// bracketed joins the remarks that are not empty, to follow a name.
func bracketed(remarks ...string) string {
	remarks = slices.DeleteFunc(slices.Clone(remarks), func(s string) bool { return s == "" })
	if len(remarks) == 0 {
		return ""
	}
	return " (" + strings.Join(remarks, "; ") + ")"
}

// hunkLines are the lines of a diff without its two titles.
func hunkLines(diff string) []string {
	lines := strings.Split(strings.TrimSuffix(diff, "\n"), "\n")
	return lines[min(2, len(lines)):]
}

// diffIndent begins each row of a diff, so that no text of a file stands at the margin.
const diffIndent = "    "

// diffRows lays a diff out for a screen. Unless the lines of context are unlimited, it has no empty lines, and long ones lose what is the same before and after.
func diffRows(diff string, width int, colours screen.Colours, context int) []string {
	whole := context == screen.Unlimited
	lines := hunkLines(diff)
	for i, line := range lines {
		lines[i] = strings.ReplaceAll(report.Printable(line), "\t", "    ")
	}
	room := max(width-len(diffIndent)-1, 1)
	if !whole {
		lines = nearChanges(withoutBlanks(lines), context)
		trimPairs(lines, room)
	}
	var rows []string
	for _, line := range lines {
		if line == "" {
			continue
		}
		paint, sign := func(s string) string { return s }, " "
		switch line[0] {
		case '+':
			paint, sign, line = colours.Good, "+", line[1:]
		case '-':
			paint, sign, line = colours.Bad, "-", line[1:]
		case ' ':
			if line = line[1:]; !whole {
				line = ansi.Truncate(line, room, "…")
			}
		default:
			if sign = ""; !whole { // its counts include the lines that are left out
				line = hunkHead.ReplaceAllString(line, "@@ line $1")
			}
		}
		for part := range strings.SplitSeq(ansi.Hardwrap(line, room, true), "\n") {
			rows = append(rows, strings.TrimRight(diffIndent+paint(sign+part), " ")+"\n")
			sign = "…"
		}
	}
	return rows
}

// hunkHead has the number of the first new line.
var hunkHead = regexp.MustCompile(`^@@ -\S+ \+(\d+)\S* @@`)

// withoutBlanks drops empty lines, of which NixOS's templates make dozens in a row, unless only such lines change.
func withoutBlanks(lines []string) []string {
	rest := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return len(strings.TrimRight(line, " ")) <= 1 })
	if !slices.ContainsFunc(rest, func(line string) bool { return line[0] == '+' || line[0] == '-' }) {
		return lines
	}
	return rest
}

// nearChanges drops the lines of context that are further than this from a change.
func nearChanges(lines []string, context int) (near []string) {
	changes := func(line string) bool { return strings.IndexAny(line, "+-") == 0 }
	for i, line := range lines {
		switch {
		case !strings.HasPrefix(line, " ") || slices.ContainsFunc(lines[max(i-context, 0):min(i+context+1, len(lines))], changes):
			near = append(near, line)
		case len(near) > 0 && strings.IndexAny(near[len(near)-1], " +-") == 0 && gapEnds(lines[i:]):
			near = append(near, "…")
		}
	}
	return near
}

// gapEnds reports whether a change follows in the same hunk.
func gapEnds(lines []string) bool {
	i := slices.IndexFunc(lines, func(line string) bool { return !strings.HasPrefix(line, " ") })
	return i >= 0 && strings.IndexAny(lines[i], "+-") == 0
}

// trimPairs shortens each long line that replaces one other line to the place where they differ.
func trimPairs(lines []string, room int) {
	const around = 20
	is := func(i int, sign string) bool { return i >= 0 && i < len(lines) && strings.HasPrefix(lines[i], sign) }
	for i := range lines {
		if !is(i, "-") || !is(i+1, "+") || is(i-1, "-") || is(i+2, "+") || max(len(lines[i]), len(lines[i+1])) <= 2*room {
			continue
		}
		was, now := []rune(lines[i][1:]), []rune(lines[i+1][1:])
		head, tail, shorter := 0, 0, min(len(was), len(now))
		for head < shorter && was[head] == now[head] {
			head++
		}
		for head+tail < shorter && was[len(was)-1-tail] == now[len(now)-1-tail] {
			tail++
		}
		for k, line := range [][]rune{was, now} {
			if tail > around {
				line = append(line[:len(line)-tail+around], '…')
			}
			if head > 2*around {
				line = slices.Concat(line[:around], []rune("…"), line[head-around:])
			}
			lines[i+k] = lines[i+k][:1] + string(line)
		}
	}
}
