package screen

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/charmbracelet/x/ansi"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// A brief report has at most briefItems lines each for failures and for dangers, of at most briefWidth characters.
const (
	briefItems = 3
	briefWidth = 200
	// importantWidth is for the messages that must not get lost.
	importantWidth = 500
)

// Brief is a run as a few plain lines for a notification. It quotes no logs, because it passes through other people's services.
type Brief struct {
	Results []report.Result
	// Outcome names the run and says how it ended.
	Outcome string
	// Undo is the command that takes the run back; empty for none.
	Undo string
}

// String puts the worst news first, because a locked screen shows only the first line.
func (b Brief) String() string {
	var text strings.Builder
	write := func(width int, lines []string) {
		for _, line := range lines {
			text.WriteString(ansi.Truncate(report.Printable(line), width, "…") + "\n")
		}
	}
	write(briefWidth, slices.Concat(firstFew(b.failures(), "more failure"), firstFew(b.dangers(), "more danger")))
	write(importantWidth, b.important(text.String()))
	write(briefWidth, append(b.others(), b.Outcome))
	if b.Undo != "" {
		text.WriteString("undo: " + report.Printable(b.Undo) + "\n")
		if downgrades := report.DowngradesOf(b.Results); len(downgrades) > 0 {
			text.WriteString(ansi.Truncate(report.Printable("that would "+upgrade.Downgrading("", downgrades)), briefWidth, "…") + "\n")
		}
	}
	return text.String()
}

func isOwnFailure(r report.Result) bool {
	return !r.Verdict.Good() && r.Verdict != verdict.Skipped && r.Verdict != verdict.NotStarted
}

func (b Brief) failures() (lines []string) {
	failed := slices.DeleteFunc(slices.Clone(b.Results), func(r report.Result) bool { return !isOwnFailure(r) })
	slices.SortStableFunc(failed, func(a, b report.Result) int { return cmp.Compare(badness(b), badness(a)) })
	what := func(r report.Result) string {
		return VerdictWord(r.Verdict, r.Rollback) + andRebooted(r) + ": " + briefReason(r)
	}
	for _, group := range report.GroupBy(failed, what) {
		lines = append(lines, report.Some(report.NodesOf(group))+" "+what(group[0]))
	}
	return lines
}

// briefReason is the first line of a failure's cause.
func briefReason(r report.Result) string {
	cause := strings.TrimSpace(report.Causes(r.Verdict, public(r.Reason).Public())[0])
	if r.Verdict == verdict.EvalFailed {
		cause = BriefEvalError(r.Reason.Public())
	}
	first, _, _ := strings.Cut(cause, "\n")
	return cmp.Or(strings.TrimRight(storeHash.ReplaceAllString(first, ""), ":;"), r.Meaning)
}

// afterColon matches the line break after a line that only introduces the next one, such as "Failed assertions:".
var afterColon = regexp.MustCompile(`: *\n\s*(- )?`)

// quotedCode matches the lines of source code that Nix shows below an error.
var quotedCode = regexp.MustCompile(`(?m)^ *\d*\|.*`)

// BriefEvalError is the cause of a failed evaluation in one line, without Nix's trace, source code, values and build logs.
func BriefEvalError(text string) string {
	if _, ofNix, found := strings.Cut(text, "error:"); found {
		text = "error:" + ofNix
	}
	cause, _ := report.SplitTrace(text)
	cause = quotedCode.ReplaceAllString(builderLog.ReplaceAllString(cause, ""), "")
	first, _, _ := strings.Cut(afterColon.ReplaceAllString(strings.TrimSpace(withoutValues(cause)), ": "), "\n")
	return redact.Credentials(storeHash.ReplaceAllString(first, ""))
}

var (
	// wrongSetting matches the value in our own errors about the map. Its quotes are escaped, so its end is certain.
	wrongSetting = regexp.MustCompile(`: "(?:[^"\\\n]|\\.)*": expected `)
	// parserTag matches the label before an error of builtins.fromJSON, which would pass for a list.
	parserTag = regexp.MustCompile(`\[json\.exception\.[\w.]+\] `)
	// printedValue matches the words after which Nix or the module system prints a value of any type, and all that follows.
	printedValue = regexp.MustCompile(`(?s)((?:cannot coerce|cannot convert|but found|not a function but) [^:\n]*:|[Dd]efinition values:|values are|parsing TOML:|response body:).*`)
	// quotedText matches a quoted name, which is its first group, or else a string, set or list. A string can contain quotes, so it
	// reaches to the last one.
	quotedText = regexp.MustCompile(`(?s)((?:attribute|variable|argument|input|flake) '[^'\s]+'| '[^'\s]+\.(?:nix|drv)')|[\s(=](?:['"].*['"]\B|['"{\[].*)`)
)

// withoutValues leaves out the values that an error quotes, because any of them may be a token from the flake.
func withoutValues(text string) string {
	text = wrongSetting.ReplaceAllString(text, ": …: expected ")
	text = parserTag.ReplaceAllString(text, "")
	text = printedValue.ReplaceAllString(text, "$1 …")
	return quotedText.ReplaceAllStringFunc(text, func(quoted string) string {
		if isName := quotedText.FindStringSubmatch(quoted)[1] != ""; isName {
			return quoted
		}
		return quoted[:1] + "…"
	})
}

func (b Brief) dangers() (lines []string) {
	var all Dangers
	for _, r := range b.Results {
		isRefused := func(d danger.Danger) bool {
			return slices.Contains(r.Messages.Of(message.RefusedDanger).Strings(), d.Text)
		}
		all = all.With(r.Node, slices.DeleteFunc(slices.Clone(r.Dangers), isRefused))
	}
	for _, d := range all {
		if !d.Accepted {
			lines = append(lines, fmt.Sprintf("DANGER on %s: %s", report.Some(d.nodes), d.Text))
		}
	}
	return lines
}

// important has the messages that no format may leave out, unless they have been said already.
func (b Brief) important(said string) (lines []string) {
	byKind := map[message.Kind][]Shared{}
	for _, r := range b.Results {
		for _, m := range r.Messages.Important() {
			if !strings.Contains(said, m.Text) {
				byKind[m.Kind] = Share(byKind[m.Kind], r.Node, m.Text, m.Text)
			}
		}
	}
	for _, kind := range slices.Sorted(maps.Keys(byKind)) {
		var ofKind []string
		for _, shared := range byKind[kind] {
			ofKind = append(ofKind, SomeNodes(shared.Nodes)+": "+shared.text)
		}
		lines = append(lines, firstFew(ofKind, "similar line")...)
	}
	return lines
}

// others lists the nodes that have changed, and those that the run has left out.
func (b Brief) others() (lines []string) {
	rest := slices.DeleteFunc(slices.Clone(b.Results), func(r report.Result) bool { return isOwnFailure(r) || r.Verdict == verdict.Unchanged })
	what := func(r report.Result) string { return VerdictWord(r.Verdict, r.Rollback) + andRebooted(r) }
	for _, group := range report.GroupBy(rest, what) {
		line := what(group[0]) + ": " + report.Some(report.NodesOf(group))
		if group[0].Verdict == verdict.NotStarted {
			line += " (" + briefReason(group[0]) + ")"
		}
		lines = append(lines, line)
	}
	return lines
}

func firstFew(lines []string, noun string) []string {
	if len(lines) <= briefItems {
		return lines
	}
	return append(lines[:briefItems], "and "+report.Counted(len(lines)-briefItems, noun))
}
