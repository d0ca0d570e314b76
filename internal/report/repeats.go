package report

import (
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file removes from a failure what another of its lines already says. Only the short summary does that: records
// and logs keep everything.

// HostLog precedes the path of the switch's log on the host, on the last line of a reason.
const HostLog = "\nlog on the host: "

var failedUnits = regexp.MustCompile(`(?m)^failed units: ([^;\n]+)(; |$)`)

// withoutRepeats returns the result as the short summary shows it.
func withoutRepeats(r Result) Result {
	if at := strings.LastIndex(r.Reason, HostLog); at >= 0 {
		path := r.Reason[at+len(HostLog):]
		readsIt := func(c Command) bool { return strings.HasSuffix(c.Line, " "+path) }
		if r.Log != "" || slices.ContainsFunc(r.Commands, readsIt) {
			r.Reason = r.Reason[:at]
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
