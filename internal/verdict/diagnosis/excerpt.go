package diagnosis

import (
	"regexp"
	"slices"
	"strings"
)

const (
	// mostLines is how many of a program's last lines we always show, and headlineReach among how many we look for the first error.
	mostLines, headlineReach = 3, 6
	// Of a long line we keep this many characters at its start and at its end.
	keptStart, keptEnd = 200, 100
)

// Excerpt is the end of a program's output. We can't know which line is the cause, so a pattern chooses only the headline.
type Excerpt struct {
	Headline string
	// Lines are the last lines and the headline, in their order.
	Lines []string
}

var (
	complaint = regexp.MustCompile(`(?i)error|fatal|panic|emerg|exception|fail|refused|denied|invalid|cannot|can't|could not|unable|no such|not (found|exist)|unrecognized|unknown (directive|option|setting)`)
	warning   = regexp.MustCompile(`\bWARN(ING)?\b|(?i:warn(ing)?[:\]]|level"?[=:]"?warn)`)
	// traceStart matches a line that only a stack trace has, and traceRest one that continues it.
	traceStart = regexp.MustCompile(`^\s+(at \S.*(:\d+|[)>{\]])$|File ".*", line \d|from \S+:\d|throw er;)|^(Traceback \(most|[Ss]tack (back)?trace:$|goroutine \d+ |note: .*RUST_BACKTRACE|Emitted 'error' event|Node\.js v\d)`)
	traceRest  = regexp.MustCompile(`^(\s|}$|\S+\.\S+\([^'"]*\)$|panic\(|created by |#\d+ )`)
	// ownPrefix matches the time and the process id with which many programs begin a line. Its group is nginx's level.
	ownPrefix = regexp.MustCompile(`^(?:\d+:[A-Z] \d\d \w{3} \d{4} [\d:.]{8,} [#*.-] )?` +
		`(?:(?:time=|t=|\[)?"?\d{4}[-/]\d\d[-/]\d\d[ T]\d\d:\d\d:\d\d(?:[.,]\d+)?(?:Z| ?[-+]\d\d:?\d\d| UTC| GMT)?["\]]?:?\s+)?` +
		`(?:\[\d+\]:? +|(\[\w+\] )\d+#\d+: )?`)
	// ownFolder matches the folder of a script or program that begins the line with its own name.
	ownFolder = regexp.MustCompile(`^/nix/store/\w{32}-(?:\S+/)?([^/\s]+: )`)
)

func isComplaint(line string) bool { return complaint.MatchString(line) && !warning.MatchString(line) }

// LastLines makes an excerpt without stack frames and repeated lines. The output must be redacted already.
func LastLines(output []string) Excerpt {
	var lines []string
	inTrace := false
	for _, line := range output {
		if strings.TrimSpace(line) == "" {
			continue
		}
		inTrace = traceStart.MatchString(line) || (inTrace && traceRest.MatchString(line))
		line = shortened(ownFolder.ReplaceAllString(ownPrefix.ReplaceAllString(strings.TrimSpace(line), "$1"), "$1"))
		// nginx writes an error twice, once after its name.
		isSame := func(other string) bool {
			return other == line || strings.HasSuffix(other, ": "+line) || strings.HasSuffix(line, ": "+other)
		}
		if !inTrace && line != "" {
			lines = append(slices.DeleteFunc(lines, isSame), line)
		}
	}
	if len(lines) == 0 {
		return Excerpt{}
	}
	lines = lines[max(0, len(lines)-headlineReach):]
	headline := slices.IndexFunc(lines, isComplaint) // later errors tend to be its consequences
	if headline < 0 {
		headline = len(lines) - 1
	}
	if first := len(lines) - mostLines; headline < first {
		return Excerpt{lines[headline], slices.Concat(lines[headline:headline+1], lines[first:])}
	}
	return Excerpt{lines[headline], lines[max(0, len(lines)-mostLines):]}
}

func shortened(line string) string {
	letters := []rune(line)
	if len(letters) <= keptStart+keptEnd {
		return string(letters) // now valid UTF-8
	}
	return string(letters[:keptStart]) + "…" + string(letters[len(letters)-keptEnd:])
}
