package screen

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// withoutRepeats removes from a failure what another of its lines already says. A log gets only [withoutUnitList], because the files on
// this machine may be gone when somebody reads it.
func withoutRepeats(r report.Result) report.Result {
	for _, log := range r.Messages.Of(message.HostLog) {
		readsIt := func(c report.Command) bool { return strings.HasSuffix(c.Line, " "+log.File) }
		if r.Log != "" || slices.ContainsFunc(r.Commands, readsIt) {
			r.Reason = without(r.Reason, log)
		}
		if r.Log != "" { // the copy on this machine can be read without the host
			r.Commands = slices.DeleteFunc(slices.Clone(r.Commands), readsIt)
		}
	}
	if r.Next == verdict.FixAndRetry && len(r.Commands) > 0 {
		r.Next = ""
	}
	return withoutUnitList(r)
}

// withoutUnitList removes the list of failed units, if each of them has a line of its own.
func withoutUnitList(r report.Result) report.Result {
	isUnexplained := func(unit string) bool {
		return !slices.ContainsFunc(r.Messages.Of(message.UnitLog), func(m message.Message) bool { return slices.Contains(m.Units, unit) })
	}
	for _, list := range r.Messages.Of(message.FailedUnits) {
		if !slices.ContainsFunc(list.Units, isUnexplained) {
			r.Reason = without(r.Reason, list)
		}
	}
	return r
}

// without removes a message that begins a later line of a reason.
func without(reason message.Text, m message.Message) message.Text {
	return reason.Edit(func(text string) string {
		return strings.TrimSpace(strings.NewReplacer("\n"+m.Text+"; ", "\n", "\n"+m.Text+"\n", "\n").Replace(text + "\n"))
	})
}
