package report

import (
	"regexp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Causes returns the parts of a reason that nodes can have in common. Nix reaches one error by
// another way for each system, so these are an evaluation's error without its trace, and each
// derivation that failed by itself. Any other reason is its own cause.
func Causes(v verdict.Verdict, reason string) []string {
	switch v {
	case verdict.EvalFailed:
		cause, _ := SplitTrace(reason)
		return []string{cause}
	case verdict.BuildFailed:
		if failed := failedDerivations(reason); len(failed) > 0 {
			return failed
		}
		return []string{reasonFirst(reason)}
	}
	return []string{reason}
}

// nixIndent begins the later lines of an error of Nix.
const nixIndent = "\n       "

// SplitTrace separates an evaluation's error from the frames of its trace, the innermost last.
// Nix 2.26 prints the trace before the error; 2.8 prints it after it, the innermost frame first.
func SplitTrace(reason string) (cause string, frames []string) {
	if !strings.HasPrefix(reason, "error:") {
		return reason, nil
	}
	trace, rest, traced := strings.Cut(reason, nixIndent+"error:")
	if traced && strings.HasPrefix(trace, "error:\n") {
		trace, _, _ = strings.Cut(trace, nixIndent+"(stack trace truncated")
		for _, frame := range strings.Split(trace, nixIndent+"…")[1:] {
			frames = append(frames, tidy("…"+frame))
		}
		return tidy("error:" + rest), frames
	}
	parts := strings.Split(reason, nixIndent+"…")
	for i := len(parts) - 1; i > 0; i-- {
		frames = append(frames, tidy("…"+parts[i]))
	}
	return tidy(parts[0]), frames
}

// consequence matches an error about a derivation that failed only because another one did.
var consequence = regexp.MustCompile(`^ (\d+ dependencies of derivation |build of '|Cannot build .*\n\s+Reason: \d+ dependenc)`)

// ownBuild matches what a reason says before Nix's first error about a build on the deployer.
var ownBuild = regexp.MustCompile(`^(building \S+: )?error:`)

// failedDerivations returns Nix's errors about the derivations that failed by themselves.
func failedDerivations(reason string) (failed []string) {
	before := ownBuild.FindString(reason)
	if before == "" {
		return nil
	}
	for text := range strings.SplitSeq(reason[len(before):], "\nerror:") {
		if !consequence.MatchString(text) {
			failed = append(failed, tidy("error:"+text))
		}
	}
	return failed
}

// tidy drops the empty lines of a text of Nix, and its indentation if all later lines have it.
func tidy(text string) string {
	var lines []string
	for line := range strings.SplitSeq(text, "\n") {
		if strings.TrimSpace(line) != "" && !strings.HasPrefix(line, "(use '--show-trace'") {
			lines = append(lines, line)
		}
	}
	text = strings.Join(lines, "\n")
	if strings.Count(text, nixIndent) == len(lines)-1 {
		text = strings.ReplaceAll(text, nixIndent, "\n")
	}
	return reasonFirst(strings.Replace(text, "error:\n", "error: ", 1))
}

// reasonBelow matches a failed build of Nix 2.29 or later, which has the reason in its second line.
var reasonBelow = regexp.MustCompile(`(?m)Cannot (build '[^'\n]+')\.\n *Reason: (.*?)\.?$`)

// reasonFirst moves that reason to the front, because short forms show only the first line.
func reasonFirst(text string) string { return reasonBelow.ReplaceAllString(text, "$2; cannot $1") }
