package report

import (
	"fmt"
	"strings"
)

// longestComment leaves some of the 65,536 characters that GitHub takes in a comment.
const longestComment = 60_000

// markdown is the plan for a pull request's comment. Every text of a host or a map stands in a code block, where no tag, link or
// mention means anything.
func (v *planView) markdown() string {
	var blocks []string
	v.eachSection(func(title, body string, files []*common) {
		block, diffs := fenced("text", flow("", title, "  ", v.on.width)+body), ""
		for _, c := range files {
			diffs += v.diffs[c]
		}
		if diffs != "" {
			block += "<details><summary>Diffs</summary>\n\n" + fenced("diff", diffs) + "</details>\n\n"
		}
		blocks = append(blocks, block)
	})
	var b strings.Builder
	fmt.Fprintf(&b, "### deploy-ssh plan: %d of %s would change", v.changing, Counted(len(v.all), "node"))
	if n := len(v.sum.Failed); n > 0 {
		fmt.Fprintf(&b, ", %d would fail", n)
	}
	b.WriteString("\n\n")
	if all := alerts(v.all); len(all) > 0 {
		b.WriteString(fenced("diff", "! "+strings.Join(all, "\n! ")+"\n")) // which GitHub shows in orange
	}
	b.WriteString(fenced("text", Table(v.table(), unlimited)+"\n"+flow("", v.ending(), "", v.on.width)))
	if len(v.failed) > 0 {
		blocks = append([]string{fenced("text", v.on.failures(v.failed))}, blocks...)
	}
	for i, block := range blocks {
		// The diffs have been fitted, but for the markup around them.
		if v.diffs != nil && !v.All && b.Len()+len(block) > longestComment+5000 {
			fmt.Fprintf(&b, "This comment has no room for %s.\n\n", Counted(len(blocks)-i, "more part"))
			v.short = true
			break
		}
		b.WriteString(block)
	}
	if hint := v.hint(); hint != "" {
		b.WriteString(strings.NewReplacer("-v", "`plan -v`", "--diff", "`plan --diff`").Replace(hint) + ".\n")
	}
	return b.String()
}

// fenced is a code block that no line of its text can end.
func fenced(language, text string) string {
	longest, run := 2, 0
	for _, r := range text {
		if run++; r != '`' {
			run = 0
		}
		longest = max(longest, run)
	}
	fence := strings.Repeat("`", longest+1)
	return fence + language + "\n" + strings.TrimRight(text, "\n") + "\n" + fence + "\n\n"
}

// resultsMarkdown is the summary of a deploy for a pull request's comment.
func (t *Text) resultsMarkdown(s Summary) string {
	plain := Text{results: t.results, goal: t.goal}
	return fenced("text", plain.resultsText(s))
}
