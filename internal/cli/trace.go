package cli

import (
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"sync"

	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// verbosity is the flag -v, which sets one more of its levels each time.
type verbosity []*bool

func (v verbosity) Set(text string) error {
	on, err := strconv.ParseBool(text)
	for _, level := range v {
		was := *level
		if *level = on; on && !was {
			break
		}
	}
	return err
}

func (v verbosity) String() string { return strconv.FormatBool(*v[0]) }
func (verbosity) Type() string     { return "bool" }
func (verbosity) IsBoolFlag() bool { return true }

const traceMeaning = "ssh's debug log and the scripts"

// verboseVar adds -v, which sets verbose, and -vv.
func verboseVar(flags *pflag.FlagSet, verbose *bool, meaning string) {
	flags.VarPF(verbosity{verbose, new(bool)}, "verbose", "v", meaning+"; -vv adds "+traceMeaning).NoOptDefVal = "true"
}

// traceVar adds -v to a verb that has nothing else to add, so that it means -vv.
func traceVar(flags *pflag.FlagSet, what string) {
	flags.VarPF(verbosity{new(bool)}, "verbose", "v", "show "+what).NoOptDefVal = "true"
}

// traces reports whether -v has reached its last level.
func traces(flags *pflag.FlagSet) bool {
	if flags == nil || !flags.Changed("verbose") {
		return false
	}
	levels := flags.Lookup("verbose").Value.(verbosity)
	return *levels[len(levels)-1]
}

// tracer writes what -vv shows. It makes no records, so none of it gets into --json or a report.
type tracer struct {
	mu sync.Mutex
	p  Process
}

func (t *tracer) trace(node, source, text string) {
	var b strings.Builder
	for line := range strings.Lines(withoutClues(t.p.redactor.Text(text))) {
		b.WriteString(node + ": " + source + " | " + report.Printable(strings.TrimSuffix(line, "\n")) + "\n")
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	_, _ = io.WriteString(t.p.Stderr, b.String())
}

// banner shows what a host says to a login. It is no record: it goes to standard error with every verb and in every
// format, because the login can't go on until somebody has read it, and its link is of no use in a report.
func (t *tracer) banner(node, text string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, _ = fmt.Fprintf(t.p.Stderr, "%s: %s\n", report.Printable(node), t.p.redactor.Text(text))
}

// clues are not the secrets of the map, but can open or betray something.
var clues = []struct {
	form  *regexp.Regexp
	shown string
}{
	{regexp.MustCompile(`[0-9a-f]{64}`), "…"},                  // with a digest one can try guesses of a secret
	{regexp.MustCompile(`://\S*@\S*`), "://…"},                 // passwords
	{regexp.MustCompile(`(://[^\s/?]*[/?])\S*[^\s'"]`), "$1…"}, // the tokens of binary caches
	{regexp.MustCompile(`((?:setting|Sending) env \S+ = ).*`), "$1…"},
}

func withoutClues(text string) string {
	for _, c := range clues {
		text = c.form.ReplaceAllString(text, c.shown)
	}
	return text
}
