package nixlog

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// indent begins the later lines of an error of Nix.
const indent = "\n       "

// logHint matches Nix's advice on reading a log. Older versions have it in one line.
var logHint = regexp.MustCompile(`\n +For full logs, run(?: '[^\n]*|:\n[^\n]*)`)

// explain completes Nix's error about a build with the end of the builder's output, and with a command that shows all of it.
func (l *log) explain(a *activity, text string) string {
	hasLines := strings.Contains(text, " log lines:\n") // only a daemon adds them in this format
	if output := a.output.Text(); !hasLines && !l.Logs && output != "" {
		lines := strings.Split(output, "\n")
		lines = lines[max(0, len(lines)-tailLines):]
		text += fmt.Sprintf("%slast %d log lines:", indent, len(lines)) + indent + "> " + strings.Join(lines, indent+"> ")
		text += hint("nix log " + a.derivation)
	}
	if l.RunThere == "" {
		return text
	}
	if _, err := storepath.Parse(a.derivation); err != nil {
		return logHint.ReplaceAllLiteralString(text, "") // a host must not write our commands
	}
	// Unlike nix log, this needs no experimental feature on the other machine.
	return logHint.ReplaceAllLiteralString(text, hint(l.RunThere+" "+shell.Line("nix-store", "-l", a.derivation)))
}

func hint(command string) string { return indent + "For full logs, run:" + indent + "  " + command }

// newFailures returns each failed build once.
func (l *log) newFailures() (failures []building.Failure) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.builds {
		hasFailed := a.failure != "" || l.stages[a.derivation] == failed
		if !hasFailed || a.isReported {
			continue
		}
		a.isReported = true
		// Nix may hold its own message back until it exits, see [log.settle].
		text := cmp.Or(a.failure, l.explain(a, "error: builder for '"+a.derivation+"' failed"))
		a.failure = ""
		nodes := slices.Sorted(maps.Keys(l.Wanted))
		if len(nodes) > 1 { // a single node needs every build, also where this machine can't read the derivations
			nodes = slices.DeleteFunc(nodes, func(name string) bool { return !l.needed[name][a.derivation] })
		}
		failures = append(failures, building.Failure{Derivation: a.derivation, Error: text, Log: a.output.Text(), Nodes: nodes})
	}
	return failures
}
