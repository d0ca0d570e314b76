package report

import (
	"fmt"
	"html"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// longestComment leaves some of the 65,536 characters that GitHub takes in a comment.
const longestComment = 60_000

// plainWord matches a word or a number that means nothing to Markdown or GitHub, with the punctuation around it.
var plainWord = regexp.MustCompile(`^\(?(?:\pL[\pL\d]*(?:[-']\pL+\d*)*|[-+−]?\d+(?:\.\d+)*\pL*|[-→?…])\)?[,;:.]?$`)

// prose makes a text of a host or a map safe in a line of Markdown. Any word that is not plain goes into a code span, where no
// tag, link or mention means anything.
func prose(text string) string {
	words := strings.Fields(Printable(text))
	for i, word := range words {
		if plainWord.MatchString(word) {
			continue
		}
		opened := strings.TrimLeft(word, "(")
		bare := strings.TrimRight(opened, "),;:.")
		if bare == "" {
			words[i] = code(word)
		} else {
			words[i] = word[:len(word)-len(opened)] + code(bare) + opened[len(bare):]
		}
	}
	return strings.Join(words, " ")
}

// code is a code span that nothing in its text can end.
func code(text string) string {
	fence := backticks(text, 1)
	if strings.Contains(text, "`") {
		text = " " + text + " "
	}
	return fence + text + fence
}

// fenced is a code block that no line of its text can end.
func fenced(language, text string) string {
	fence := backticks(text, 3)
	return fence + language + "\n" + strings.TrimRight(text, "\n") + "\n" + fence + "\n\n"
}

// backticks is a longer run of them than a text has.
func backticks(text string, fewest int) string {
	run := 0
	for _, r := range text {
		run++
		if r != '`' {
			run = 0
		}
		fewest = max(fewest, run+1)
	}
	return strings.Repeat("`", fewest)
}

// markdownTable has its headings in the first row. It leaves out columns that say nothing.
func markdownTable(rows [][]string) string {
	lines := make([]string, len(rows)+1)
	for i := range rows[0] {
		if !slices.ContainsFunc(rows[1:], func(row []string) bool { return row[i] != "" && row[i] != "-" }) {
			continue
		}
		lines[0] += "| " + rows[0][i] + " "
		lines[1] += "|---"
		for k, row := range rows[1:] {
			// A backslash of the text could undo the escape of a bar.
			cell := strings.NewReplacer(`\|`, `\ \|`, "|", `\|`).Replace(prose(row[i]))
			lines[k+2] += "| " + cell + " "
		}
	}
	return strings.Join(lines, "|\n") + "|\n\n"
}

// collapsed is a block that opens on a click. Its title begins with the names of nodes.
func collapsed(nodes, rest, body string, open bool) string {
	tag := "<details>"
	if open {
		tag = "<details open>"
	}
	return fmt.Sprintf("%s<summary><code>%s</code>%s</summary>\n\n%s\n\n</details>\n\n", tag, html.EscapeString(Printable(nodes)), html.EscapeString(rest), strings.TrimRight(body, "\n"))
}

// revisionLine names the commits that a run is about.
func revisionLine(revisions []string) string {
	slices.Sort(revisions)
	var words []string
	for _, revision := range slices.Compact(revisions) {
		if commit, dirty := strings.CutSuffix(revision, "-dirty"); dirty {
			words = append(words, code(Printable(shortRevision(commit)))+" with uncommitted changes")
		} else if revision != "" {
			words = append(words, code(Printable(shortRevision(commit))))
		}
	}
	if len(words) == 0 {
		return ""
	}
	return "Revision " + strings.Join(words, ", ") + ".\n\n"
}

var (
	// quotedLog matches a line that a reason quotes from a host's log or from a builder's.
	quotedLog = regexp.MustCompile(`(?m)\n?^(?:` + regexp.QuoteMeta(verdict.QuoteMark) + `| *>).*`)
	// ownWords matches the end of a line in which a program says why it failed, and unitList a mere list of units there.
	ownWords = regexp.MustCompile(`(?m)\b(?:failed|did not pass|code \d+|status \d+): .*`)
	unitList = regexp.MustCompile(`^(?:[\w@\\.-]+\.(?:service|socket|timer|mount|automount|path|swap|target)(?:, |$))+$`)
)

// withoutLogs removes what programs have printed from a reason. Logs can contain secrets, and more people read a comment than a log.
func withoutLogs(reason string) string {
	return ownWords.ReplaceAllStringFunc(quotedLog.ReplaceAllString(reason, ""), func(end string) string {
		ours, theirs, _ := strings.Cut(end, ": ")
		if unitList.MatchString(theirs) {
			return end
		}
		return ours + " (see the log)"
	})
}

func allWithoutLogs(texts []string) (clean []string) {
	for _, text := range texts {
		clean = append(clean, withoutLogs(text))
	}
	return clean
}

// comment joins as many blocks as fit into a comment.
func comment(head string, blocks []string, most int) (text string, complete bool) {
	var b strings.Builder
	b.WriteString(head)
	for i, block := range blocks {
		if b.Len()+len(block) > most {
			fmt.Fprintf(&b, "This comment has no room for %s.\n\n", Counted(len(blocks)-i, "more part"))
			return b.String(), false
		}
		b.WriteString(block)
	}
	return b.String(), true
}

// resultsMarkdown is the summary of a deploy for a pull request's comment.
func (t *Text) resultsMarkdown(sum Summary) string {
	on := screen{width: defaultWidth}
	rows := [][]string{{"Host", "Result", "Generation", "Time"}}
	var revisions []string
	var failed []Result
	var details []shared
	for _, r := range t.results {
		r.Reason, r.Notes, r.Log = withoutLogs(r.Reason), allWithoutLogs(r.Notes), ""
		revisions = append(revisions, r.Revision)
		rows = append(rows, []string{r.Node, string(r.Verdict), generations(r), duration(r.Seconds)})
		for _, p := range r.Profiles {
			rows = append(rows, []string{p.label(r.Node), string(p.Verdict), p.generations(), ""})
		}
		if !r.Verdict.Good() {
			failed = append(failed, r)
			continue
		}
		var lines string
		for _, line := range on.changeLines(r) {
			lines += "- " + prose(line) + "\n"
		}
		for _, note := range r.Notes {
			lines += "- note: " + prose(note) + "\n"
		}
		if lines != "" {
			details = share(details, r.Node, lines, lines)
		}
	}
	var blocks []string
	for _, group := range byAdvice(failed) {
		blocks = append(blocks, collapsed(spans(nodesOf(group)), ": "+string(group[0].Verdict), fenced("text", on.failures(group)), true))
	}
	for _, d := range details {
		blocks = append(blocks, collapsed(spans(d.nodes), "", d.text, false))
	}
	sum.FailedBy = GroupByVerdict(t.results)
	title := endingWith(len(t.results), len(t.results)-len(failed), Done(t.goal), sum, someNodes)
	text, _ := comment("### deploy-ssh: "+prose(title)+"\n\n"+revisionLine(revisions)+markdownTable(rows), blocks, longestComment)
	return text
}
