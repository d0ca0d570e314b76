package screen

import (
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

var failedUnits = regexp.MustCompile(`(?m)^failed units: ([^;\n]+)(; |$)`)

// withoutRepeats returns the result as the short summary shows it.
func withoutRepeats(r report.Result) report.Result {
	if at := strings.LastIndex(r.Reason, report.HostLog); at >= 0 {
		path, _, _ := strings.Cut(r.Reason[at+len(report.HostLog):], "\n")
		readsIt := func(c report.Command) bool { return strings.HasSuffix(c.Line, " "+path) }
		if r.Log != "" || slices.ContainsFunc(r.Commands, readsIt) {
			r.Reason = r.Reason[:at] + r.Reason[at+len(report.HostLog+path):]
		}
		if r.Log != "" { // the copy on this machine can be read without the host
			r.Commands = slices.DeleteFunc(slices.Clone(r.Commands), readsIt)
		}
	}
	if list := failedUnits.FindStringSubmatch(r.Reason); list != nil {
		unexplained := func(unit string) bool { return !strings.Contains("\n"+r.Reason, "\n"+unit+" failed: ") }
		if !slices.ContainsFunc(strings.Split(list[1], ", "), unexplained) {
			r.Reason = strings.TrimSpace(strings.Replace(r.Reason, list[0], "", 1))
		}
	}
	if r.Next == verdict.FixAndRetry && len(r.Commands) > 0 {
		r.Next = ""
	}
	return r
}
