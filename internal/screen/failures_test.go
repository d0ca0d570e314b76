package screen

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// An error in a file that all nodes share is shown once while they end, and once below the table.
func TestOneErrorOfManyNodes(t *testing.T) {
	const reason = "error: undefined variable 'x'\n       at /etc/nixos/shared.nix:3:5"
	var out, errs strings.Builder
	text := Text{Out: &out, Err: &errs}
	for _, node := range []string{"a", "b", "c"} {
		if err := text.Handle(report.Record{Result: &report.Result{Node: node, Verdict: verdict.EvalFailed, Reason: message.Of(reason)}}); err != nil {
			t.Fatal(err)
		}
	}
	if err := text.Handle(report.Record{Summary: &report.Summary{}}); err != nil {
		t.Fatal(err)
	}
	if n := strings.Count(errs.String(), "shared.nix"); n != 0 || !strings.Contains(errs.String(), "error: undefined variable 'x'\nb: eval-failed: same as a\nc: eval-failed: same as a\n") {
		t.Errorf("said %d times:\n%s", n, errs.String())
	}
	if n := strings.Count(out.String(), "shared.nix"); n != 1 || !strings.Contains(out.String(), "\na, b, c  eval-failed ") {
		t.Errorf("explained %d times:\n%s", n, out.String())
	}
}

func TestAFailedStepShowsTheEndOfItsOutput(t *testing.T) {
	output := "greeting\n" + strings.Repeat("working ... ok\n\n", 30) + "the checksums differ\nFailure, exiting"
	for _, changed := range []verdict.Changed{verdict.No, verdict.Yes} {
		for _, nodes := range []int{1, 40} {
			var screen strings.Builder
			text := Text{Out: &screen, Err: &screen, Width: 80, LongForm: "deploy-ssh report"}
			for i := range nodes {
				reason := message.Of(message.Quoting(fmt.Sprintf(`the step "%s": exit status 1`, strings.Repeat("m", i+1)), output))
				result := report.Result{Node: fmt.Sprint("web", i), Verdict: verdict.BeforeFailed, HostChanged: changed, Reason: reason, Messages: message.In(reason)}
				if err := text.Handle(report.Record{Result: &result}); err != nil {
					t.Fatal(err)
				}
			}
			if err := text.Handle(report.Record{Summary: &report.Summary{}}); err != nil {
				t.Fatal(err)
			}
			if got := screen.String(); strings.Contains(got, "greeting") || !strings.Contains(got, "the checksums differ") {
				t.Errorf("%d nodes, changed: %s; expected only the end of the output, got:\n%s", nodes, changed, got)
			}
		}
	}
}
