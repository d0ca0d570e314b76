package verdict

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

func TestWhatAFailedSwitchTellsTheOperator(t *testing.T) {
	judge := func(s Switch) string {
		return Activation(Activated{Wanted: "new", Before: "old", Baseline: Since(onOld()), After: onOld(), Seen: true, Switch: s}).Reason.Whole() + "."
	}
	check(t, func() Switch { return ended("2") }, judge, []situation[Switch]{
		{"no message", nil, "exit code 2, and the host runs old."},
		{"its unit has been cleaned up", func(s *Switch) { s.Gone = true }, "exit code 2"},
		{"an error that didn't end it", func(s *Switch) { s.ExitStatus, s.Messages.LastError = "0", "Error: x" }, "exit code 0, and"},
		{"failed snippets", func(s *Switch) {
			s.Messages = Messages{Snippets: []string{"users", "etc"}, BeforeFailure: []message.Quote{"disk full"}}
		}, "snippet 'users' failed\n  | disk full\nother failed snippets: etc\n"},
		{"one try for an unknown holder's lock", func(s *Switch) { s.LockHeld = true }, "lock was held."},
		{"a time limit", func(s *Switch) { s.ServiceResult = "timeout" }, "time limit."},
		{"a hanging job", func(s *Switch) { s.ServiceResult, s.Jobs = "timeout", []string{"start of app.service"} }, "busy with: start of app.service"},
		{"killed without a trace", func(s *Switch) { s.Ended, s.Gone = false, true }, "the host runs old."},
	})
}
