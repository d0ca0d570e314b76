package screen

import (
	"fmt"
	"html"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// LongestComment leaves some of the 65,536 characters that GitHub takes in a comment.
const LongestComment = 60_000

// plainWord matches a word or a number that means nothing to Markdown or GitHub, with the punctuation around it.
var plainWord = regexp.MustCompile(`^\(?(?:\pL[\pL\d]*(?:[-']\pL+\d*)*|[-+−]?\d+(?:\.\d+)*\pL*|[-→?…])\)?[,;:.]?$`)

// quoteOrWord matches a word, or a name in quotes or a command in backticks, which may have several.
var quoteOrWord = regexp.MustCompile(`\(?"(?:[^"\\]|\\.)*"\S*|\(?\x60[^\x60]+\x60\S*|\S+`)

// inBackticks matches a command that needs no other code span around it.
var inBackticks = regexp.MustCompile("^`[^`]+`$")

// manualSection matches a reference to our manual. In a pull request, it looks like a file of the reader's own repository.
var manualSection = regexp.MustCompile(`(?:^|\s)docs/[a-z-]+\.md#[a-z0-9-]+`)

func namingManual(text string) string {
	return manualSection.ReplaceAllString(text, "$0 in deploy-ssh's manual")
}

// MarkdownText makes a text of a host or a map safe in a line of Markdown. Any word that is not plain goes into a code span, where no
// tag, link or mention means anything. What is between backticks stays in one piece, so that it can be pasted.
func MarkdownText(text string) string {
	words := quoteOrWord.FindAllString(namingManual(report.Printable(text)), -1)
	for i, word := range words {
		if plainWord.MatchString(word) {
			continue
		}
		opened := strings.TrimLeft(word, "(")
		bare := strings.TrimRight(opened, "),;:.")
		switch {
		case inBackticks.MatchString(bare):
		case bare == "":
			words[i] = MarkdownCode(word)
		default:
			words[i] = word[:len(word)-len(opened)] + MarkdownCode(bare) + opened[len(bare):]
		}
	}
	return strings.Join(words, " ")
}

// MarkdownCode is a code span that nothing in its text can end.
func MarkdownCode(text string) string {
	fence := backticks(text, 1)
	if strings.Contains(text, "`") {
		text = " " + text + " "
	}
	return fence + text + fence
}

// Fenced is a code block that no line of its text can end.
func Fenced(language, text string) string {
	fence := backticks(text, 3)
	return fence + language + "\n" + strings.TrimRight(text, "\n") + "\n" + fence + "\n\n"
}

// MarkdownFailures is [Layout.Failures] as a code block.
func (s Layout) MarkdownFailures(results []report.Result) string {
	return Fenced("text", namingManual(s.Failures(results)))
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

// MarkdownTable has its headings in the first row. It leaves out columns that say nothing.
func MarkdownTable(rows [][]string) string {
	lines := make([]string, len(rows)+1)
	for i := range rows[0] {
		if !slices.ContainsFunc(rows[1:], func(row []string) bool { return row[i] != "" && row[i] != "-" }) {
			continue
		}
		lines[0] += "| " + rows[0][i] + " "
		lines[1] += "|---"
		for k, row := range rows[1:] {
			// A backslash of the text could undo the escape of a bar.
			cell := strings.NewReplacer(`\|`, `\ \|`, "|", `\|`).Replace(MarkdownText(row[i]))
			lines[k+2] += "| " + cell + " "
		}
	}
	return strings.Join(lines, "|\n") + "|\n\n"
}

// Collapsed is a block that opens on a click. Its title begins with the names of nodes.
func Collapsed(nodes, rest, body string, open bool) string {
	tag := "<details>"
	if open {
		tag = "<details open>"
	}
	return fmt.Sprintf("%s<summary><code>%s</code>%s</summary>\n\n%s\n\n</details>\n\n", tag, html.EscapeString(report.Printable(nodes)), html.EscapeString(rest), strings.TrimRight(body, "\n"))
}

// CacheWarning is a paragraph for a run that may have missed the flake's newest commit; empty for other runs.
func CacheWarning(s report.Summary) string {
	if !s.CachedCommit {
		return ""
	}
	return "> [!WARNING]\n> The flake could not be fetched, so this run used a cached commit. There may be a newer one.\n\n"
}

// RevisionLine names the commits that a run is about.
func RevisionLine(revisions []string) string {
	var words []string
	for _, revision := range lists.Union(revisions) {
		if commit, dirty := strings.CutSuffix(revision, "-dirty"); dirty {
			words = append(words, MarkdownCode(report.Printable(report.ShortRevision(commit)))+" with uncommitted changes")
		} else if revision != "" {
			words = append(words, MarkdownCode(report.Printable(report.ShortRevision(commit))))
		}
	}
	if len(words) == 0 {
		return ""
	}
	return "Revision " + strings.Join(words, ", ") + ".\n\n"
}

// MarkdownComment joins as many blocks as fit into a comment.
func MarkdownComment(head string, blocks []string, most int) (text string, complete bool) {
	var b strings.Builder
	b.WriteString(head)
	for i, block := range blocks {
		if b.Len()+len(block) > most {
			fmt.Fprintf(&b, "This comment has no room for %s.\n\n", report.Counted(len(blocks)-i, "more part"))
			return b.String(), false
		}
		b.WriteString(block)
	}
	return b.String(), true
}

// resultsMarkdown is the summary of a deploy for a pull request's comment.
func (t *Text) resultsMarkdown(sum report.Summary) string {
	on := Layout{Width: DefaultWidth, rollback: t.rollback}
	rows := [][]string{{"Host", "Result", "Generation", "Time"}}
	var revisions []string
	var failed []report.Result
	var details []Shared
	for _, r := range t.results {
		r = forPublic(r)
		revisions = append(revisions, r.Revision)
		rows = append(rows, []string{r.Node, VerdictWord(r.Verdict, r.Rollback) + andRebooted(r), generations(r), duration(r.Seconds)})
		for _, p := range r.Profiles {
			rows = append(rows, []string{profileLabel(p, r.Node), VerdictWord(p.Verdict, r.Rollback), profileGenerations(p), ""})
		}
		if !r.Verdict.Good() {
			failed = append(failed, r)
			continue
		}
		var lines string
		for _, line := range on.whatChanged(r) {
			lines += "- " + MarkdownText(line) + "\n"
		}
		for _, c := range offeredAfter(r) {
			lines += "- " + MarkdownText(c.Label()) + ": " + MarkdownCode(report.Printable(c.Line)) + "\n"
		}
		for _, note := range r.Notes {
			lines += "- note: " + MarkdownText(note.Public()) + "\n"
		}
		if lines != "" {
			details = Share(details, r.Node, lines, lines)
		}
	}
	var blocks []string
	for _, group := range byAdvice(failed) {
		blocks = append(blocks, Collapsed(NodeSpans(report.NodesOf(group)), ": "+VerdictWord(group[0].Verdict, group[0].Rollback), on.MarkdownFailures(group), true))
	}
	for _, d := range details {
		blocks = append(blocks, Collapsed(NodeSpans(d.Nodes), "", d.text, false))
	}
	title := endingOfDeploy(t.results, Done(t.goal), sum, SomeNodes)
	text, _ := MarkdownComment("### deploy-ssh: "+MarkdownText(title)+"\n\n"+dangersOf(t.results).Markdown()+CacheWarning(sum)+RevisionLine(revisions)+MarkdownTable(rows), blocks, LongestComment)
	return text
}
