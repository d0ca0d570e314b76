package activate

import (
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestCrashesArePassedOn(t *testing.T) {
	var got lines
	a := newAnswer("unit", Sink{Crashed: func(unit string) { got = append(got, unit) }})
	_, err := io.WriteString(a, "settling yes\ncrashed nginx.service\nsettling silent app.service 9\ncrashed a b\n")
	if err != nil || !slices.Equal(got, lines{"nginx.service"}) {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestFailedUserActivationHasACauseAndCanBeAccepted(t *testing.T) {
	var log logScanner
	log.Write([]byte(`reloading user units for ann...
Error: ann has left
warning: user activation for ann failed
reloading user units for bob...
restarting the following user units: nixos-activation.service
Error: Failed to open dbus connection

Caused by:
    Permission denied
warning: user activation for bob failed
` + noManager + "ann\n"))
	after := host.New()
	after.Running = newSystem
	d := verdict.Activation(verdict.Activated{Wanted: newSystem, After: after, Seen: true,
		Switch: verdict.Switch{Ended: true, ExitCode: "exited", ExitStatus: "4", Messages: log.messages}})
	const want = "user activation failed for bob\n  | Error: Failed to open dbus connection\n  | Caused by:\n  | Permission denied"
	if d.Verdict != verdict.Degraded || d.Reason.Whole() != want {
		t.Errorf("got %s: %s", d.Verdict, d.Reason.Whole())
	}
	commands := advice.For(advice.Case{Decision: d, Node: "web", Call: advice.Call{Verb: "apply", Repeats: true}}).Commands
	if !slices.ContainsFunc(commands, func(c report.Command) bool { return strings.HasSuffix(c.Line, "--accept-degraded") }) {
		t.Errorf("no command accepts it: %v", commands)
	}
}
