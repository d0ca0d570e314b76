package screen

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// routineNotes begin the notes about events that deploy-ssh has dealt with by itself. They are in every record, but
// people see them only with --verbose, or below a failure that they may explain.
var routineNotes = []string{
	report.OthersNotRestarted,
	message.ProbedAgain,
	message.Reconnected,
	message.ReconnectedInSwitch,
	message.SecondAttempt,
	message.SentInFull,
	message.NameIsAddress,
}

// notable returns the notes that a person should read when all is well.
func (t *Text) notable(notes []string) []string {
	if t.Verbose {
		return notes
	}
	return slices.DeleteFunc(slices.Clone(notes), func(note string) bool {
		return slices.ContainsFunc(routineNotes, func(start string) bool { return strings.HasPrefix(note, start) })
	})
}

// news is what a log says at the end of a good phase. It is empty if the node's next lines or its verdict say the same.
func news(p report.Phase) string {
	switch p.Name {
	case report.Connect:
		isKnown := strings.HasSuffix(p.Detail, message.KeyAsPinned) || strings.Contains(p.Detail, message.KeyAsSavedIn)
		switch {
		case isKnown && p.Address != "":
			return "connected to " + p.Address
		case isKnown:
			return ""
		}
		withoutPath, _, _ := strings.Cut(p.Detail, message.KeySavedIn)
		return withoutPath
	case report.Probe:
		if p.Node != "" {
			return ""
		}
	case report.Switch, report.Finalize:
		if p.Detail == message.Activated || strings.HasPrefix(p.Detail, message.BootsGeneration) {
			return ""
		}
	}
	return p.Detail
}
